/** The way back to the copy that a failover has replaced, if the new one has never worked. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy, listedAt } from '../../model/cluster/guest-lookup.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import type { Situation } from '../../model/situation.ts';
import type { GuestState } from '../../model/state/state.ts';
import { chained, guestStep, onNode, shellStep, withHarm } from '../../model/steps/steps.ts';
import { advice, joinAdvice, type Advice, type Step } from '../../util/advice.ts';
import { DAY_MS, formatMoment } from '../../util/units.ts';
import { isSameVmid } from '../copies/clusters-and-vmids.ts';
import { adoptStep, type Place, type Subject } from '../copies/identity.ts';
import { copyOfKey } from '../copies/names.ts';
import { instanceNoteOf } from '../copies/peer-claim.ts';
import { lineOf } from '../copies/recorded-copies.ts';
import { hasRevertedConfig } from '../copies/reverted-config.ts';
import { moveBackStep, movedPaths, type MovedPaths } from '../copies/same-vmid.ts';
import type { Assessment } from '../decision-input.ts';
import { damageAdvice } from '../gates/retry.ts';
import { inactiveDiskStorage } from '../health/dead-disk.ts';
import { startError } from '../in-place/in-place.ts';
import { asidePaths } from '../leftovers/lost-disks.ts';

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

type Seen = Pick<Situation, 'observation' | 'state'>;

/** The commands, and what they lose. Null: the copy has worked, or the one before it is not available. */
export function wayBackAdvice(assessment: Assessment, { observation, state }: Seen): Advice | null {
  const { guest, verdict, copies } = assessment;
  const { current } = copies;
  const record = state.containers[guest.name];
  if (guest.mode !== 'protect' || current === null) return null;
  if (verdict.kind === 'healthy' || verdict.kind === 'inconclusive') return null;
  if (copies.problems.length > 0) return lostConfigAdvice({ guest, observation, record }, current, copies);
  // The copy of a guest that was moved while it was stopped has had no chance to work.
  if (verdict.kind === 'stopped-by-hand' && record?.error == null) return null;
  if (!hasNeverWorked(record, current, observation.at)) return null;
  const status = statusOf(observation, current);
  const aside = copyAside({ guest, observation, record }, current);
  const original = aside ?? stoppedOriginal(assessment, current, { observation, state });
  if (status === undefined || original === null) return null;
  const onCopy = [
    // The file has another name if the guest was renamed since.
    ...(aside === null ? [] : [shellStep(`ls /etc/pve/${aside.to}`, 'none')]),
    ...(status === 'stopped' ? [] : [guestStep(current, 'stop')]),
    ...(aside === null ? [] : swapSteps(current, aside)),
  ];
  const steps = [
    ...(onCopy.length === 0 ? [] : [onNode(current.node, chained(onCopy))]),
    adoptStep(guest, original),
    onNode(original.node, withHarm('second-copy', guestStep(original, 'start'))),
  ];
  const nameOf = (copy: Place): string => `${guestLabel(copy)}${aside === null ? '' : ` on ${copy.node}`}`;
  const loss = `what was written to ${nameOf(current)} since ${formatMoment(current.since, observation.at)}`;
  // The copy that does not start was made from the original, which may not start either.
  const damage =
    record?.undone?.repeats?.step === 'start'
      ? damageAdvice({ guest, record, observation, now: observation.at })
      : '';
  return advice`to return to ${nameOf(original)} with its data from before the failover, run ${joinAdvice(steps, ', then ')}. That gives up ${loss}${damage}`;
}

/** The error state of a failover that a power cut has interrupted would hide this step, and `ack` repairs no config. */
function lostConfigAdvice(
  subject: Subject & { readonly record: GuestState | undefined },
  current: Copy,
  { unsettled }: Assessment['copies'],
): Advice | null {
  const isHidden = subject.record?.error != null && unsettled?.settledIn === current.cluster;
  return isHidden && hasRevertedConfig(subject, current) ? unsettled.next : null;
}

function isOnline({ clusters }: Observation, { cluster, node }: Place): boolean {
  const view = clusters[cluster];
  return view?.quorate === true && isNodeOnline(view, node);
}

function statusOf(observation: Observation, copy: Copy): string | undefined {
  return isOnline(observation, copy) ? listedAt(observation.clusters[copy.cluster], copy)?.status : undefined;
}

/** The last copy that has worked, if it could run now. */
function stoppedOriginal(
  { guest, copies: { superseded, altered = [] } }: Assessment,
  current: Copy,
  { observation, state }: Seen,
): Copy | null {
  const workedAt = lastWorkedAt(state.containers[guest.name]);
  // The attempts on other targets have not worked either. A copy that was adopted or reinstated is no attempt.
  const [original] = superseded
    .filter(({ epoch, since, was }) => epoch === 0 || was !== undefined || since <= workedAt)
    .toSorted((a, b) => b.epoch - a.epoch);
  if (original === undefined || altered.includes(original) || statusOf(observation, original) !== 'stopped')
    return null;
  const obstacle =
    inactiveDiskStorage(observation, original) ?? startError(detailOfCopy(observation, original));
  // In a mutual pair, the other instance has yet to finish that failover.
  const isUnfinished = [current, original].some(
    (copy) => instanceNoteOf(observation, copy)?.operation === current.operation,
  );
  return obstacle !== null || isUnfinished ? null : original;
}

/** With `same-vmid`, the copy whose config the failover has moved aside; null: there is none, or its node is offline. */
function copyAside(subject: Subject & Pick<Seen, 'observation'>, current: Copy): (Place & MovedPaths) | null {
  const line = lineOf(subject, current);
  if (line === undefined || line.adopted !== undefined) return null;
  const before = copyOfKey(line.supersedes, line.cluster);
  if (before === null || !isSameVmid(before, current) || before.node === current.node) return null;
  const paths = movedPaths({ id: line.operation, container: subject.guest.name }, before);
  return isOnline(subject.observation, before) ? { ...before, ...paths } : null;
}

/** Deleting the copy would also delete the permissions and pool membership of the vmid. */
function swapSteps(current: Copy, original: MovedPaths): Step[] {
  const { from, to } = asidePaths(current, current.since);
  return [shellStep(`mv /etc/pve/${from} /etc/pve/${to}`, 'lose-data'), moveBackStep(original, current.vmid)];
}

/** The advice by guest. `busy`: the guests whose operation may still make their copy work. */
export function waysBack(
  assessments: readonly Assessment[],
  situation: Seen,
  busy: Pick<ReadonlySet<string>, 'has'>,
): Map<string, Advice> {
  return new Map(
    assessments.flatMap((assessment) => {
      const { name } = assessment.guest;
      const way = busy.has(name) ? null : wayBackAdvice(assessment, situation);
      return way === null ? [] : [[name, way] as const];
    }),
  );
}
