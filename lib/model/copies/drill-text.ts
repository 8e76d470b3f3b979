/** Describes the result of a drill in one sentence. Pure. */

import { listed } from '../../util/text.ts';
import { formatAgo, formatDuration } from '../../util/units.ts';
import type { Inventory } from '../inventory/inventory.ts';
import type { DrillHistory, DrillResult } from './drill.ts';

/** The result, with the expected recovery time, its phases, and the age of the backup. */
export function drillResultText(result: DrillResult, now: number, { lacksShell = false } = {}): string {
  const { failure, level, backupAt, without, unasked } = result;
  const ago = formatAgo(backupAt, now);
  const from = result.standby === true ? `from its standby (backup of ${ago})` : `from the backup of ${ago}`;
  const lacking = [
    ...(unasked.length === 0 ? [] : [`; checks not run: ${listed(unasked)}`]),
    ...(without.length === 0 ? [] : [`; tested without ${listed(without)}`]),
  ].join('');
  if (failure !== null) return `did not recover ${from}: ${failure}${lacking}`;
  const known = phaseTimes(result);
  const all = totalTimeText(result);
  const each = known.map(({ what, ms }) => `${what} ${formatDuration(ms)}`).join(', ');
  return level === 'answers'
    ? `would recover in ${all} (${each}) ${from}${lacking}`
    : `would start in ${all} (${each}) ${from}; the service was not checked${lacksShell ? ' (no root shell is configured)' : ''}${lacking}`;
}

/** Whether the guest has checks for a drill to run, but the drill's cluster has no root shell to run them in. */
export function lacksDrillShell(
  { clusters, guests }: Inventory,
  name: string,
  { cluster }: DrillResult,
): boolean {
  return (
    clusters[cluster]?.shell === null && guests[name]?.checks.some(({ kind }) => kind !== 'runs') === true
  );
}

function phaseTimes({ restoreMs, startMs, answerMs }: DrillResult): { what: string; ms: number }[] {
  const parts = { restore: restoreMs, start: startMs, 'first response': answerMs };
  return Object.entries(parts).flatMap(([what, ms]) => (ms === null ? [] : [{ what, ms }]));
}

/** The total time, `48 s`, from the first restored byte until the checks pass. */
function totalTimeText(result: DrillResult): string {
  return formatDuration(phaseTimes(result).reduce((sum, { ms }) => sum + ms, 0));
}

/** The guest's last passed drill with its age and recovery time, or the failure of its last drill. */
export function drillHistoryText({ last, passed }: DrillHistory, now: number): string {
  if (last.failure !== null)
    return `the last test restore failed ${formatAgo(last.at, now)}: ${last.failure}${passed === null ? '' : ` (previously: ${drillHistoryText({ last: passed, passed }, now)})`}`;
  return last.level === 'answers'
    ? `test restore passed ${formatAgo(last.at, now)}, recovered in ${totalTimeText(last)}`
    : `test restore passed ${formatAgo(last.at, now)}, started in ${totalTimeText(last)} (service not checked)`;
}
