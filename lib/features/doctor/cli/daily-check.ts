/** Runs the `doctor` checks once a day during check-and-failover, to report lost protection before it is needed. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import type { Session } from '../../../cli/session.ts';
import { ownUptimeMs } from '../../../decide/instances.ts';
import { recheckTime } from '../../../decide/nodes/recheck-after-return.ts';
import { setupMarks } from '../../../decide/setup-marks.ts';
import { sharedDigest } from '../../../inventory/digest.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import { messageOf, rethrowUnlessExpected } from '../../../util/errors.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../util/units.ts';
import { frequentJobIntervals } from '../decide/backups/backup-gaps.ts';
import { earlyWarnings } from '../decide/early-warnings.ts';
import { withoutSuspensions } from '../decide/predictions/consequences.ts';
import { hasLateBackups, watchedStorages } from '../observe/late-backups.ts';
import { runDiagnosis } from './diagnose.ts';
import { announceNewGuests } from './new-guests.ts';
import { reportTrialWeek } from './trial-week.ts';

/** The delay before a daily check is repeated if it could not run or has found a problem, or after a change. */
const RETRY_MS = HOUR_MS;
/** Hosts that share a state may have different commits for a while, and must not repeat the check in every poll. */
const AFTER_MERGE_MS = 5 * MINUTE_MS;
/** How often the backups of frequent jobs are listed. */
const LIST_MS = 15 * MINUTE_MS;
/** A reboot or a failover has usually ended after this time. */
const SETTLE_MS = 15 * MINUTE_MS;

/**
 * Stores new findings in the state if a check is due. The first check runs a day after the first run, which
 * spreads the checks of many installations over the day. While failures are being counted or an operation is running,
 * no extra requests go to the cluster.
 */
export async function runDailyCheck(session: Session, result: RunResult): Promise<void> {
  const { inventory, state, runtime, invocation, reporter } = session;
  const { ahead } = result.state;
  const now = runtime.clock.now();
  // `status` and the reminders must not report a problem for a day after it was fixed.
  const hasFindings =
    (ahead?.found.length ?? 0) > 0 || Object.values(ahead?.ifNodeDies ?? {}).includes('blocked');
  const recheckAt = recheckTime(result.state, now);
  if (ahead === null || !isSettled(result, now)) return;
  if (ownUptimeMs(inventory, result.observation) < SETTLE_MS) return;
  if (mayBeFailingBack(session, result, now)) return;
  // `sync` has validated a merged change without access to the cluster.
  const digest = inventory.checkout === undefined ? undefined : sharedDigest(inventory);
  const isChanged = digest !== undefined && digest !== result.state.checkedInventory;
  const marks = setupMarks(inventory, result.observation, result.state);
  const hasNews = marks.some((mark) => ahead.marks?.includes(mark) === false);
  const intervalMs = isChanged ? AFTER_MERGE_MS : hasFindings || hasNews ? RETRY_MS : DAY_MS;
  const isDue = Math.abs(now - ahead.at) >= intervalMs || now >= (recheckAt ?? Infinity);
  if (!isDue && !(await hasFrequentJobStopped(session, result))) return;
  if (isChanged) await state.update((s) => void (s.checkedInventory = digest));
  try {
    const input = { inventory, stateDir: state.dir, cluster: undefined, only: undefined };
    const { facts, diagnosis } = await runDiagnosis(input, invocation);
    // Suspensions are reported separately, and everything else continues during one.
    const consequences = withoutSuspensions(inventory, facts, diagnosis.consequences);
    const unreachable = Object.values(facts.observation.clusters).flatMap(({ cluster, via }) =>
      via === null ? [cluster] : [],
    );
    const found = earlyWarnings(inventory, result.state, { ...diagnosis, consequences }, unreachable);
    // No prediction is possible for a guest that is down, so earlier findings are kept until it recovers.
    const down = result.decisions.flatMap(({ container, verdict }) =>
      verdict.kind === 'unhealthy' || verdict.kind === 'inconclusive' ? [container] : [],
    );
    for (const earlier of ahead.found) {
      const unchecked = down.filter((name) => earlier.guests?.includes(name) ?? true);
      const again = found.find(({ key }) => key === earlier.key);
      if (again !== undefined) again.guests?.push(...unchecked);
      else if (unchecked.length > 0) found.push(earlier);
    }
    const reported = new Set(ahead.found.map(({ key }) => key));
    for (const { key, title, text } of found)
      if (!reported.has(key))
        reporter.report({
          kind: 'note',
          level: 'warn',
          container: null,
          text: text === '' ? title : `${title}: ${text}`,
        });
    const ifNodeDies = Object.fromEntries(
      diagnosis.consequences
        .filter(({ event }) => event === 'node-dies')
        .map(({ container, outcome }) => [container, outcome]),
    );
    const frequentJobs = frequentJobIntervals(facts);
    const after = await state.update((s) => {
      s.ahead = { at: now, found, ifNodeDies, marks };
      s.frequentJobs = Object.keys(frequentJobs).length === 0 ? undefined : frequentJobs;
    });
    await announceNewGuests(session, result);
    await reportTrialWeek(session, after);
  } catch (error) {
    rethrowUnlessExpected(error, invocation.signal);
    reporter.report({
      kind: 'note',
      level: 'warn',
      container: null,
      text: `the daily check could not verify that a failover would work: ${messageOf(error)}`,
    });
    // With the new time, predictions from before a node's return would count as current.
    const retry =
      recheckAt === null
        ? { ...ahead, at: hasFindings || hasNews ? now : now - DAY_MS + RETRY_MS }
        : { found: ahead.found, at: ahead.found.length > 0 ? now : now - DAY_MS + RETRY_MS };
    await state.update((s) => void (s.ahead = retry));
  }
}

/** Whether nothing is about to change. A guest or node that stays down must not suspend the check of the others. */
function isSettled({ decisions, outcomes, observation, state }: RunResult, now: number): boolean {
  const isRecent = (at: number | null | undefined): boolean => at != null && Math.abs(now - at) < SETTLE_MS;
  const views = Object.values(observation.clusters);
  return (
    outcomes.length === 0 &&
    decisions.every(({ kind, container }) =>
      kind === 'wait'
        ? !isRecent(state.containers[container]?.firstFailureAt)
        : kind === 'none' || kind === 'blocked',
    ) &&
    views.some(({ quorate }) => quorate) &&
    views.every(({ cluster, quorate, nodes }) =>
      quorate
        ? nodes.every(
            ({ name, online }) => online || !isRecent(state.lastSeenOnline[nodeKey({ cluster, node: name })]),
          )
        : !isRecent(state.clusters[cluster]?.at),
    )
  );
}

/** No journal shows the pause between two failbacks, or the operations of the other instance of a mutual pair. */
function mayBeFailingBack({ inventory }: Session, { decisions, state }: RunResult, now: number): boolean {
  return decisions.some(({ current }) => {
    if (current === null || current.epoch === 0) return false;
    const ageMs = Math.abs(now - current.since);
    if (inventory.mutual !== undefined) return ageMs < SETTLE_MS;
    return ageMs < MINUTE_MS && current.since > (state.returned?.[nodeKey(current)]?.at ?? Infinity);
  });
}

/** A late backup brings the check forward, which then measures the gaps. So does a failed listing, once an hour. */
async function hasFrequentJobStopped(session: Session, { state, observation }: RunResult): Promise<boolean> {
  const now = session.runtime.clock.now();
  const watched = watchedStorages({ inventory: session.inventory, state });
  if (watched.length === 0 || Math.abs(now - (state.backupsListedAt ?? 0)) < LIST_MS) return false;
  await session.state.update((s) => void (s.backupsListedAt = now));
  const late = await Promise.all(watched.map((each) => hasLateBackups(session, observation, each)));
  return late.includes(true) || (late.includes(null) && Math.abs(now - (state.ahead?.at ?? now)) >= RETRY_MS);
}
