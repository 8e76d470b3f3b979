/** Describes the result of a drill in one sentence. Pure. */
import type { DrillHistory, DrillResult } from './drill.ts';
import { listed } from '../../util/text.ts';
import { formatAgo, formatDuration } from '../../util/units.ts';

/** The result, with the expected recovery time, its phases, and the age of the backup. */
export function drillResultText(result: DrillResult, now: number): string {
  const { failure, level, backupAt, without, unasked } = result;
  const ago = formatAgo(backupAt, now);
  const from =
    result.standby === true ? `from its standby of the backup of ${ago}` : `from the backup of ${ago}`;
  const lacking = [
    ...(unasked.length === 0 ? [] : [`; not asked: ${listed(unasked)}`]),
    ...(without.length === 0 ? [] : [`; it was tested without ${listed(without)}`]),
  ].join('');
  if (failure !== null) return `did not come back ${from}: ${failure}${lacking}`;
  const known = phaseTimes(result);
  const all = totalTimeText(result);
  const each = known.map(({ what, ms }) => `${what} ${formatDuration(ms)}`).join(', ');
  return level === 'answers'
    ? `would be back in ${all} (${each}) ${from}${lacking}`
    : `would start again in ${all} (${each}) ${from}; it is not known whether it would answer${lacking}`;
}

function phaseTimes({ restoreMs, startMs, answerMs }: DrillResult): { what: string; ms: number }[] {
  const parts = { restore: restoreMs, start: startMs, 'first answer': answerMs };
  return Object.entries(parts).flatMap(([what, ms]) => (ms === null ? [] : [{ what, ms }]));
}

/** The total time, `48 s`, from the first restored byte until the checks pass. */
function totalTimeText(result: DrillResult): string {
  return formatDuration(phaseTimes(result).reduce((sum, { ms }) => sum + ms, 0));
}

/** The guest's last passed drill with its age and recovery time, or the failure of its last drill. */
export function drillHistoryText({ last, passed }: DrillHistory, now: number): string {
  if (last.failure !== null)
    return `the last test failed ${formatAgo(last.at, now)}: ${last.failure}${passed === null ? '' : ` (before that: ${drillHistoryText({ last: passed, passed }, now)})`}`;
  return last.level === 'answers'
    ? `proven ${formatAgo(last.at, now)}: back in ${totalTimeText(last)}`
    : `tested ${formatAgo(last.at, now)}: starts again in ${totalTimeText(last)}`;
}
