/**
 * Shares one fence attempt among all failovers from a failed node. While one of them fences, in this process or
 * another, the others wait.
 */

import { afterFailedFence } from '../../decide/remedies/lost-node.ts';
import { parseNodeKey } from '../../model/cluster/node-key.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { MAX_CLOCK_SKEW_MS } from '../../model/state/clock-skew.ts';
import type { State } from '../../model/state/state.ts';
import { BlockedError } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';

const POLL_MS = 1_000;
/** The longest time that a driver takes. If an attempt has not ended by then, the process that started it is gone. */
const ATTEMPT_TIMEOUT_MS = 120_000;
/** Fences of a node that are less than this apart belong to one run. */
const ROUND_MS = 50_000;

interface FenceAttempt {
  readonly context: ActContext;
  readonly guest: ProtectedGuest;
  /** `cluster/node`. */
  readonly place: string;
  readonly drivers: number;
  /** Returns a message if the node's fence reports off. */
  readonly isOff: () => Promise<string | null>;
  /** Returns the other nodes that are online. Throws when `whyNotFence` forbids the fence. */
  readonly allowed: () => Promise<readonly string[]>;
}

/**
 * Resolves to null if this failover must send the power-off command (the state records that, and the caller must call
 * `endFenceAttempt`), or to a message if the node is off. Throws BlockedError if `whyNotFence` forbids the fence, or if
 * the failover that this one waited for failed to power the node off.
 */
export async function beginFenceAttempt(attempt: FenceAttempt): Promise<string | null> {
  const { context, guest, place } = attempt;
  const { runtime, state, signal } = context;
  let waitedFor: string | null = null;
  for (;;) {
    const off = await attempt.isOff();
    if (off !== null) return off;
    const other = currentAttemptOwner(state.read().fenced[place], guest.name, runtime.clock.now());
    if (other === null) {
      const { fenced } = state.read();
      const record = fenced[place];
      // A crashed process leaves `trying` set, which does not show that the fence failed.
      if (waitedFor !== null && record?.failed !== undefined && record.trying === undefined)
        throw new BlockedError(
          `the failover of ${waitedFor} has just failed to fence ${place}, so fencing is not retried yet`,
          {
            hint: afterFailedFence({
              inventory: context.inventory,
              state: state.read(),
              target: parseNodeKey(place),
              since: record.at,
            }),
          },
        );
      if (await claim(attempt, await attempt.allowed(), fenced)) return null;
    } else waitedFor = other;
    await runtime.clock.sleep(POLL_MS, signal);
  }
}

/** Ends the attempt, so that the waiting failovers continue. */
export async function endFenceAttempt(
  { state }: ActContext,
  guest: ProtectedGuest,
  place: string,
): Promise<void> {
  await state.update((s) => {
    const record = s.fenced[place];
    if (record?.trying?.container === guest.name) delete record.trying;
  });
}

/**
 * Records the attempt, unless another failover has just started one. `fencedBefore`: the records before `allowed` was
 * checked.
 */
async function claim(
  { context, guest, place, drivers }: FenceAttempt,
  othersOnline: readonly string[],
  fencedBefore: State['fenced'],
): Promise<boolean> {
  const { clock } = context.runtime;
  let ours = false;
  await context.state.update((s) => {
    const now = clock.now();
    const last = s.fenced[place];
    // Two nodes that are each other's witness must not both be fenced. The other's fence may already have ended.
    const isWitnessAtRisk = othersOnline.some(
      (other) =>
        s.fenced[other]?.at !== fencedBefore[other]?.at ||
        currentAttemptOwner(s.fenced[other], '', now) !== null,
    );
    // Another failover may have begun and ended its attempt during our reads.
    const isUnchanged = last?.at === fencedBefore[place]?.at;
    ours = !isWitnessAtRisk && isUnchanged && currentAttemptOwner(last, guest.name, now) === null;
    if (!ours) return;
    // Each guest of the node may try; together they count as one attempt.
    const again = last !== undefined && (s.lastSeenOnline[place] ?? 0) <= last.at ? (last.failed ?? 0) : 0;
    s.fenced[place] = {
      at: now,
      othersOnline: [...othersOnline],
      failed: last !== undefined && now - last.at < ROUND_MS ? Math.max(again, 1) : again + 1,
      trying: { container: guest.name, until: now + drivers * ATTEMPT_TIMEOUT_MS },
    };
  });
  return ours;
}

/** The guest whose failover is fencing now, or null. Ignores a record dated far ahead: the clock was set back since. */
function currentAttemptOwner(
  record: State['fenced'][string] | undefined,
  own: string,
  now: number,
): string | null {
  const trying = record?.trying;
  const over = trying === undefined || now >= trying.until || now < (record?.at ?? 0) - MAX_CLOCK_SKEW_MS;
  return over || trying.container === own ? null : trying.container;
}
