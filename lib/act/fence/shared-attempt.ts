/**
 * Makes one fence of a dead node serve all failovers from it: while one of them is at it, in this process or another, the
 * others wait.
 */
import { BlockedError } from '../../util/errors.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import type { ActContext } from '../operation/context.ts';
import { MAX_CLOCK_SKEW_MS } from '../../model/state/clock-skew.ts';

const POLL_MS = 1_000;
/** The longest time that a driver takes. If the failover that began the try has not ended it by then, its runner is dead. */
const ATTEMPT_TIMEOUT_MS = 120_000;
/** Fences of a node that are less than this apart belong to one run. */
const ROUND_MS = 50_000;

interface FenceAttempt {
  readonly context: ActContext;
  readonly guest: ProtectedGuest;
  /** `cluster/node`. */
  readonly place: string;
  readonly drivers: number;
  /** Returns a sentence when the node reads off. */
  readonly isOff: () => Promise<string | null>;
  /** Returns the other nodes that are online. Throws when rule 5 forbids the fence. */
  readonly allowed: () => Promise<readonly string[]>;
}

/**
 * Resolves to null when this failover has to give the order (the state notes that, and `endFenceAttempt` must be called), or to a
 * sentence when the node is off. Throws BlockedError when rule 5 forbids it, or when the failover that it waited for did not
 * get the node off.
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
      const record = state.read().fenced[place];
      // A runner that has died has left its note, but has proven nothing.
      if (waitedFor !== null && record?.failed !== undefined && record.trying === undefined)
        throw new BlockedError(
          `${place} is still on after the failover of ${waitedFor} has tried to power it off: it is not tried again at once`,
          { hint: manualFenceAdvice(place) },
        );
      if (await claim(attempt, await attempt.allowed())) return null;
    } else waitedFor = other;
    await runtime.clock.sleep(POLL_MS, signal);
  }
}

/** Says what a person can do when no fence gets a node off. The fences may go on saying that it has power. */
export function manualFenceAdvice(place: string): string {
  return `pull its power cord, then type \`proxwarden fence confirm ${place} --despite-power\``;
}

/** Ends the try, so that the other failovers go on. */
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

/** Notes the try, unless another failover has just begun one. */
async function claim(
  { context, guest, place, drivers }: FenceAttempt,
  othersOnline: readonly string[],
): Promise<boolean> {
  const { clock } = context.runtime;
  let ours = false;
  await context.state.update((s) => {
    const now = clock.now();
    const last = s.fenced[place];
    // Two nodes that are each other's witness must not be fenced at the same time.
    const isWitnessAtRisk = othersOnline.some(
      (other) => currentAttemptOwner(s.fenced[other], '', now) !== null,
    );
    ours = !isWitnessAtRisk && currentAttemptOwner(last, guest.name, now) === null;
    if (!ours) return;
    // Each container of that node may try; together they count as one try.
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

/** The container whose failover is trying now; null: there is none. A time far ahead was written before the clock was set back. */
function currentAttemptOwner(
  record: State['fenced'][string] | undefined,
  own: string,
  now: number,
): string | null {
  const trying = record?.trying;
  const over = trying === undefined || now >= trying.until || now < (record?.at ?? 0) - MAX_CLOCK_SKEW_MS;
  return over || trying.container === own ? null : trying.container;
}
