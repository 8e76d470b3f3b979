/** Tells people about a container after a counted run. */
import { isSameKind } from '../../decide/copies/kind-change.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { GuestState } from '../../model/state/state.ts';
import { formatSince } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';

/** Reminds people once a day: a stop that was to last for an hour is easily forgotten, and meanwhile nothing protects the service. */
export function remindStillStopped(
  { reporter }: ActContext,
  container: string,
  { stoppedByHand, stoppedSince }: GuestState,
  now: number,
): void {
  const since = stoppedSince === null ? '' : `, for ${formatSince(stoppedSince, now)}`;
  reporter.report({
    kind: 'note',
    level: 'warn',
    container,
    text: `still stopped by hand${since} (${stoppedByHand ?? ''}): it is left alone until somebody starts it`,
  });
}

/** Whether a failover has moved the container since then (epoch ms). */
function hasMoved({ current }: GuestState, since: number | null): boolean {
  return since !== null && current?.phase === 'live' && current.was === undefined && current.since >= since;
}

/** Tells people that the guest has been deleted, and that one of the other kind has its vmid. */
export function reportKindChange(
  { reporter }: ActContext,
  container: string,
  before: GuestState | undefined,
  { current }: GuestState,
): void {
  const was = before?.current ?? null;
  if (was === null || current === null || was.epoch !== current.epoch || isSameKind(was, current)) return;
  reporter.report({
    kind: 'note',
    level: 'warn',
    container,
    text: `it is ${guestLabel(current)} on ${current.node} now, and was ${guestLabel(was)} on ${was.node}: backups of that are not used any more`,
  });
}

/** Tells people what this run has changed for a container. */
export function reportGuestChanges(
  { reporter, inventory }: ActContext,
  name: string,
  before: GuestState | undefined,
  after: GuestState,
  count: boolean,
  now: number,
): void {
  const guest = inventory.guests[name];
  if (guest === undefined || after.verdict === null || !count) return;
  const { failures } = after;
  // During the grace the decision says so in each run.
  const waits = failures > guest.failureThreshold && !after.down;
  const counts =
    after.verdict.kind === 'unhealthy' && failures > 0 && failures !== (before?.failures ?? 0) && !waits;
  const turns = (before?.down ?? false) !== after.down && (after.down || after.verdict.kind === 'healthy');
  if (
    before?.verdict?.kind !== after.verdict.kind &&
    !(before?.verdict == null && after.verdict.kind === 'healthy')
  )
    reporter.report({
      kind: 'verdict',
      container: name,
      from: before?.verdict?.kind ?? null,
      to: after.verdict,
      repeats: counts || turns,
    });
  if (turns) {
    const since = (after.down ? after : before)?.downSince ?? null;
    // The container counts as up only after some runs, but the outage was over with the first answer.
    const answeredAt = after.streak?.answeredAt ?? after.streak?.since ?? now;
    reporter.report({
      kind: 'availability',
      container: name,
      down: after.down,
      reason: after.verdict.reason,
      since,
      lastedMs: after.down || since === null ? null : Math.max(answeredAt - since, 0),
      failedOver: !after.down && hasMoved(after, since),
    });
  }
  if (counts)
    reporter.report({
      kind: 'counted',
      container: name,
      failures: after.failures,
      threshold: guest.failureThreshold,
      reason: after.verdict.reason,
    });
}
