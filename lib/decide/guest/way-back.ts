/** The way back to the copy that a failover has replaced, if the new one has never worked. Pure. */

import { guestCommand, guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy, listedAt } from '../../model/cluster/guest-lookup.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { Copy } from '../../model/decision.ts';
import type { Situation } from '../../model/situation.ts';
import type { GuestState } from '../../model/state/state.ts';
import { DAY_MS, formatMoment } from '../../util/units.ts';
import { adoptCommand } from '../copies/identity.ts';
import { instanceNoteOf } from '../copies/peer-claim.ts';
import type { Assessment } from '../decision-input.ts';
import { damageAdvice } from '../gates/retry.ts';
import { inactiveDiskStorage } from '../health/dead-disk.ts';
import { startError } from '../in-place/in-place.ts';

/**
 * Whether a failover's copy has not passed its checks since it was created. A state that has never seen the guest
 * healthy, or has not polled it for long, does not show that, unless it has recorded the failure of that failover.
 */
export function hasNeverWorked(record: GuestState | undefined, current: Copy, now: number): boolean {
  if (record === undefined || current.epoch === 0 || current.was !== undefined) return false;
  const { error, undone, lastHealthyAt } = record;
  if (lastWorkedAt(record) >= current.since) return false;
  const hasFailed = [error, undone].some(
    (failure) => failure != null && failure.operation === current.operation,
  );
  return hasFailed || (lastHealthyAt !== null && now - current.since < DAY_MS);
}

/** Without scheduled runs, only a manual `check` sees that the owner has repaired a copy. */
function lastWorkedAt(record: GuestState | undefined): number {
  return Math.max(record?.lastHealthyAt ?? 0, record?.uncountedHealthyAt ?? 0);
}

/** The commands, and what they lose. Null: the copy has worked, or the one before it is not available. */
export function wayBackAdvice(
  { guest, verdict, copies: { current, superseded, problems, altered = [] } }: Assessment,
  { observation, state }: Pick<Situation, 'observation' | 'state'>,
): string | null {
  const record = state.containers[guest.name];
  if (guest.mode !== 'protect' || current === null || problems.length > 0) return null;
  if (verdict.kind === 'healthy' || verdict.kind === 'inconclusive') return null;
  // The copy of a guest that was moved while it was stopped has had no chance to work.
  if (verdict.kind === 'stopped-by-hand' && record?.error == null) return null;
  if (!hasNeverWorked(record, current, observation.at)) return null;
  // The attempts on other targets have not worked either. A copy that was adopted or reinstated is no attempt.
  const [original] = superseded
    .filter(({ epoch, since, was }) => epoch === 0 || was !== undefined || since <= lastWorkedAt(record))
    .toSorted((a, b) => b.epoch - a.epoch);
  const statusOf = (copy: Copy): string | undefined => {
    const view = observation.clusters[copy.cluster];
    return view?.quorate === true && isNodeOnline(view, copy.node) ? listedAt(view, copy)?.status : undefined;
  };
  if (original === undefined || altered.includes(original) || statusOf(original) !== 'stopped') return null;
  if (statusOf(current) === undefined) return null;
  // An original that cannot run is no way back.
  if (
    (inactiveDiskStorage(observation, original) ?? startError(detailOfCopy(observation, original))) !== null
  )
    return null;
  // In a mutual pair, the other instance has yet to finish that failover.
  if ([current, original].some((copy) => instanceNoteOf(observation, copy)?.operation === current.operation))
    return null;
  const steps = [
    ...(statusOf(current) === 'stopped' ? [] : [`\`${guestCommand(current, 'stop')}\` on ${current.node}`]),
    adoptCommand(guest, original),
    `\`${guestCommand(original, 'start')}\` on ${original.node}`,
  ];
  const loss = `what was written to ${guestLabel(current)} since ${formatMoment(current.since, observation.at)}`;
  // The copy that does not start was made from the original, which may not start either.
  const damage =
    record?.undone?.repeats?.step === 'start'
      ? damageAdvice({ guest, record, observation, now: observation.at })
      : '';
  return `to return to ${guestLabel(original)} with its data from before the failover, run ${steps.join(', then ')}. That gives up ${loss}${damage}`;
}

/** The advice by guest. `busy`: the guests whose operation may still make their copy work. */
export function waysBack(
  assessments: readonly Assessment[],
  situation: Pick<Situation, 'observation' | 'state'>,
  busy: Pick<ReadonlySet<string>, 'has'>,
): Map<string, string> {
  return new Map(
    assessments.flatMap((assessment) => {
      const { name } = assessment.guest;
      const advice = busy.has(name) ? null : wayBackAdvice(assessment, situation);
      return advice === null ? [] : [[name, advice] as const];
    }),
  );
}
