/** The pve-guests service with ProxWarden's boot hold. integration/shell/boot-hold runs the real script. */

import type { HoldAnswer } from '../../model/cluster/local-node.ts';
import { parseConfig } from '../guests/config.ts';
import type { World } from '../world.ts';
import { startAll } from './start-all.ts';

/**
 * How long the hold requires uninterrupted quorum, how long it waits for a new answer without and with a majority of the
 * nodes, and how long a replaced guest waits, in seconds.
 */
const SECONDS = { quorum: 15, answer: 180, look: 75, replaced: 1800 } as const;

/** The node's guests that a mark on their backups replaces, unless a backup or the config is newer than that. */
function markedGuests({ cfs, storages }: World, node: string): number[] {
  return cfs.list(node).filter((vmid) => {
    const [, own = 0] = /^#proxwarden-lineage.* epoch=(\d+)/m.exec(cfs.read(node, vmid) ?? '') ?? [];
    const listed = storages.archives.filter(
      (one) =>
        one.vmid === vmid && (one.node ?? node) === node && storages.lostSince(one.storage, node) === null,
    );
    return listed.some(({ notes, storage, at }) => {
      const [, time = '', epoch = 0] = /\[ProxWarden: replaced at (\S+) by \S+ epoch (\d+)/.exec(notes) ?? [];
      const isOvertaken = listed.some(
        (one) => one.storage === storage && one.at > Math.max(at, Date.parse(time)),
      );
      return Number(epoch) > Number(own) && !isOvertaken;
    });
  });
}

/** Runs `startall` on a node that has booted, after its start delay and the boot hold, if it has them. */
export function startGuests(world: World, node: string): void {
  const { core, nodes, cfs, guests, ha } = world;
  const state = nodes.get(node);
  if (state.separated) nodes.expectOne(node);
  const { bootedAt } = state;
  const hasLock = cfs
    .list(node)
    .some((vmid) => parseConfig(cfs.read(node, vmid) ?? '').values.get('lock') === 'backup');
  let [seconds, answeredAt, wasFew, sent, isStarting] = [0, 0, false, hasLock ? null : '', false];
  let seen: HoldAnswer | undefined;
  let replaced: { readonly marked: readonly number[]; readonly until: number } | undefined;

  const start = (vmids: readonly number[]): true => {
    if (vmids.join() !== sent) {
      [sent, isStarting] = [vmids.join(), true];
      const release = (): void => void (isStarting = false);
      startAll(world, node, vmids).ended.then(release, release);
    }
    return true;
  };
  const holdsReplaced = (): boolean => {
    replaced ??= {
      marked: markedGuests(world, node),
      until: core.now() + (SECONDS.replaced - SECONDS.answer) * 1000,
    };
    const { marked, until } = replaced;
    const isWaiting = (vmid: number): boolean =>
      parseConfig(cfs.read(node, vmid) ?? '').values.get('onboot') === '1' &&
      ha.managing(vmid) === undefined &&
      guests.copy(node, vmid) === undefined;
    return (
      marked.some(isWaiting) &&
      core.now() < until &&
      state.clearedBoot !== bootedAt &&
      start(cfs.list(node).filter((vmid) => !marked.includes(vmid)))
    );
  };
  const asks = (limit: number, ifSilent = (): boolean => false): boolean => {
    const answer = state.answer?.bootedAt === bootedAt ? state.answer.guests : undefined;
    if (answer !== seen) [seen, answeredAt] = [answer, seconds];
    if (answer === 'all' || state.clearedBoot === bootedAt) return false;
    return seconds < answeredAt + limit ? start(answer?.vmids ?? []) : ifSilent();
  };
  const waits = (): boolean => {
    if (!state.bootHold || state.separated) return false;
    if (nodes.standalone) return asks(SECONDS.answer);
    const [online, all] = [nodes.onlineFor(node).size, nodes.all().filter(({ removed }) => !removed).length];
    const isFew = 2 * online <= all;
    if (isFew !== wasFew) [seconds, answeredAt, wasFew] = [0, 0, isFew];
    if (!nodes.quorate(node)) [seconds, answeredAt] = [-1, 0];
    if (seconds < 0 || state.isMarked?.() === true || seconds < SECONDS.quorum) return true;
    if (isFew) return asks(SECONDS.answer, holdsReplaced);
    const looks = online < all && state.hasProxWarden === true && asks(SECONDS.look);
    return looks || (replaced !== undefined && holdsReplaced());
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
