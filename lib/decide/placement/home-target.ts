/** Decides whether a guest may be moved automatically to its home node, which may have failed earlier. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { DAY_MS, formatAgo, formatDuration } from '../../util/units.ts';
import { failoversWithinDay } from '../brakes/limits.ts';
import type { Blocker } from './issue.ts';

/** A node that has just booted may go down again, or may still be starting its other guests. */
const MIN_ONLINE_MS = 300_000;
/** A service on an online node can keep running or be fixed there, so it is not moved to a flapping node. */
const MIN_STABLE_MS = DAY_MS;

export interface HomeTarget {
  readonly target: Target;
  /** Why no automatic move may go there now; null: it may. */
  readonly bar: Blocker | null;
}

interface HomeTargetInput {
  readonly guest: ProtectedGuest;
  readonly record: GuestState;
  readonly state: Pick<State, 'returned'>;
  readonly now: number;
  /** The guest's current node is online. */
  readonly sourceAlive: boolean;
  /** An operator requested the move, which overrides these waiting times. */
  readonly asked: boolean;
}

export function homeTarget(target: Target, situation: HomeTargetInput): HomeTarget {
  return { target, bar: situation.asked ? null : tooEarly(target, situation) };
}

function tooEarly(
  { cluster, node }: Target,
  { guest, record, state, now, sourceAlive }: HomeTargetInput,
): Blocker | null {
  const { at = null, outageAt = null } = state.returned?.[nodeKey({ cluster, node })] ?? {};
  // A future time was recorded before the clock was set back, so its age is unknown.
  const within = (then: number | null, ms: number): then is number =>
    then !== null && then <= now && now - then < ms;
  // A planned move does not start a guest that has stopped, nor offer an older backup if its disks are lost.
  const planned = record.failures === 0;
  const manual = advice`run ${proxwarden('failover', guest.name, { planned, to: node })} to move the guest anyway`;
  if (sourceAlive && within(outageAt, MIN_STABLE_MS))
    return {
      what: `the home node recovered from an outage ${formatAgo(outageAt, now)}, and for one day guests are not moved back from an online node`,
      fix: manual,
    };
  const left = sourceAlive ? failoversWithinDay(record, now).at(-1) : undefined;
  if (left !== undefined)
    return {
      what: `${guest.name} was failed over ${formatAgo(left, now)}, and for one day is not moved back to its home node from an online node`,
      fix: manual,
    };
  return within(at, MIN_ONLINE_MS)
    ? {
        what: `the home node has been back online for ${formatDuration(now - at)}, and becomes a target after ${formatDuration(MIN_ONLINE_MS)}`,
        fix: advice`wait, or run ${proxwarden('failover', guest.name)}`,
        waits: true,
      }
    : null;
}
