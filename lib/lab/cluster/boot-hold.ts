/** The pve-guests service with ProxWarden's boot hold. integration/shell/boot-hold runs the real script. */

import type { HoldAnswer } from '../../model/cluster/local-node.ts';
import { parseConfig } from '../guests/config.ts';
import type { World } from '../world.ts';
import { startAll } from './start-all.ts';

/** How long the hold requires uninterrupted quorum, and how long it waits for a new answer, in seconds. */
const SECONDS = { quorum: 15, answer: 180 } as const;

/** Runs `startall` on a node that has booted, after its start delay and the boot hold, if it has them. */
export function startGuests(world: World, node: string): void {
  const { core, nodes, cfs } = world;
  const state = nodes.get(node);
  if (state.separated) nodes.expectOne(node);
  const { bootedAt } = state;
  const hasLock = cfs
    .list(node)
    .some((vmid) => parseConfig(cfs.read(node, vmid) ?? '').values.get('lock') === 'backup');
  let [seconds, answeredAt, wasFew, sent, isStarting] = [0, 0, false, hasLock ? null : '', false];
  let seen: HoldAnswer | undefined;

  const asks = (): boolean => {
    const answer = state.answer?.bootedAt === bootedAt ? state.answer.guests : undefined;
    if (answer !== seen) [seen, answeredAt] = [answer, seconds];
    if (answer === 'all' || state.clearedBoot === bootedAt || seconds >= answeredAt + SECONDS.answer)
      return false;
    const vmids = answer?.vmids ?? [];
    if (vmids.join() !== sent) {
      [sent, isStarting] = [vmids.join(), true];
      const release = (): void => void (isStarting = false);
      startAll(world, node, vmids).ended.then(release, release);
    }
    return true;
  };
  const waits = (): boolean => {
    if (!state.bootHold || state.separated) return false;
    if (nodes.standalone) return asks();
    const isFew = 2 * nodes.onlineFor(node).size <= nodes.all().filter(({ removed }) => !removed).length;
    if (isFew !== wasFew) [seconds, answeredAt, wasFew] = [0, 0, isFew];
    if (nodes.quorate(node))
      return state.isMarked?.() === true || seconds < SECONDS.quorum || (isFew && asks());
    [seconds, answeredAt] = [-1, 0];
    return true;
  };
  const hold = (): void => {
    if (state.power === 'off' || state.goingDown || state.bootedAt !== bootedAt) return;
    if (isStarting || waits()) {
      if (!isStarting) seconds += 1;
      core.after(1000, hold);
    } else {
      state.clearedBoot = bootedAt;
      startAll(world, node);
    }
  };
  if (state.onbootDelay === 0) hold();
  else core.after(state.onbootDelay * 1000, hold);
}
