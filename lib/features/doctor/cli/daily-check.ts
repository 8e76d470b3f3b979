/** Runs the `doctor` checks once a day during check-and-failover, to report lost protection before it is needed. */
import { isQuietRun, type RunResult } from '../../../act/check-and-failover.ts';
import { recheckTime } from '../../../decide/nodes/recheck-after-return.ts';
import { frequentJobIntervals } from '../decide/backups/backup-gaps.ts';
import { hasLateBackups, watchedStorages } from '../observe/late-backups.ts';
import { earlyWarnings } from '../decide/early-warnings.ts';
import { withoutSuspensions } from '../decide/predictions/consequences.ts';
import { messageOf, rethrowUnlessExpected } from '../../../util/errors.ts';
import { runDiagnosis } from './diagnose.ts';
import type { Session } from '../../../cli/session.ts';
import { reportTrialWeek } from './trial-week.ts';

const DAY_MS = 86_400_000;
/** The delay before a daily check is repeated if it could not run, or has found a problem. */
const RETRY_MS = 3_600_000;
/** How often the backups of frequent jobs are listed. */
const LIST_MS = 15 * 60_000;

/**
 * Returns the state, with new findings if a check was due. The first check runs a day after the first run, which
 * spreads the checks of many installations over the day. While failures are being counted or an operation is running,
 * no extra requests go to the cluster.
 */
export async function runDailyCheck(session: Session, result: RunResult): Promise<RunResult['state']> {
  const { inventory, state, runtime, invocation, reporter } = session;
  const { ahead } = result.state;
  const now = runtime.clock.now();
  // `status` and the reminders must not report a problem for a day after it was fixed.
  const hasFindings =
    (ahead?.found.length ?? 0) > 0 || Object.values(ahead?.ifNodeDies ?? {}).includes('blocked');
  const recheckAt = recheckTime(result.state, now);
  // A broken inventory has already been reported.
  if (ahead === null || inventory.standIn !== undefined || !isQuietRun(result)) return result.state;
  const isDue =
    Math.abs(now - ahead.at) >= (hasFindings ? RETRY_MS : DAY_MS) || now >= (recheckAt ?? Infinity);
  if (!isDue && !(await hasFrequentJobStopped(session, result))) return result.state;
  try {
    const input = { inventory, stateDir: state.dir, cluster: undefined, only: undefined };
    const { facts, diagnosis } = await runDiagnosis(input, invocation);
    const found = earlyWarnings(inventory, result.state, {
      findings: diagnosis.findings,
      // Suspensions are reported separately, and everything else continues during one.
      consequences: withoutSuspensions(inventory, facts, diagnosis.consequences),
    });
    // No prediction is possible for a guest that is down, so earlier findings are kept until it recovers.
    if (result.decisions.some(({ verdict }) => verdict.kind === 'unhealthy'))
      found.push(...ahead.found.filter(({ key }) => found.every((candidate) => candidate.key !== key)));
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
      s.ahead = { at: now, found, ifNodeDies };
      s.frequentJobs = Object.keys(frequentJobs).length === 0 ? undefined : frequentJobs;
    });
    return await reportTrialWeek(session, after);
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
        ? { ...ahead, at: hasFindings ? now : now - DAY_MS + RETRY_MS }
        : { found: ahead.found, at: ahead.found.length > 0 ? now : now - DAY_MS + RETRY_MS };
    return state.update((s) => void (s.ahead = retry));
  }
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
