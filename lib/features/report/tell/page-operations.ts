/** The page's timeline of operations. Pure. */

import { outageText } from '../../../decide/times/cost.ts';
import { stepLabel } from '../../../model/step-names.ts';
import { statusCell, type HistoryRow } from '../../../tell/views/history.ts';
import { formatDuration } from '../../../util/units.ts';
import { badge, time, type Severity } from './components.ts';
import { html, type Html } from './html.ts';

const ENDS: Readonly<Record<HistoryRow['status'], Severity>> = {
  running: 'warn',
  done: 'ok',
  cancelled: 'warn',
  failed: 'bad',
  error: 'bad',
};

/** The operations, newest first, with their steps collapsed. */
export function timeline(operations: readonly HistoryRow[]): Html {
  if (operations.length === 0) return html`<p class="soft">No operations recorded.</p>`;
  return html`<ol class="timeline">
    ${operations.map(
      (row) =>
        html` <li class="${ENDS[row.status]}">
          ${time(row.startedAt)}
          <h3>${row.label} of ${row.container} ${badge(ENDS[row.status], statusCell(row))}</h3>
          <p class="small">${factsOf(row).join(' · ')}</p>
          <details>
            <summary>
              ${String(row.steps.length)} step${row.steps.length === 1 ? '' : 's'}<span class="hidden">
                of ${row.operation}</span
              >
            </summary>
            <p class="soft small">${row.reason}</p>
            <table>
              <caption class="hidden">
                Steps of ${row.operation}
              </caption>
              <thead>
                <tr>
                  <th scope="col">Step</th>
                  <th scope="col">Duration</th>
                  <th scope="col">Result</th>
                </tr>
              </thead>
              <tbody>
                ${row.steps.map(
                  (step) =>
                    html`<tr>
                      <th scope="row">${stepLabel(step.step)}</th>
                      <td>${step.tookMs === null ? '–' : formatDuration(step.tookMs)}</td>
                      <td>${step.status === 'done' ? '' : `${step.status}: `}${step.note}</td>
                    </tr>`,
                )}
              </tbody>
            </table>
          </details>
        </li>`,
    )}
  </ol>`;
}

function factsOf({
  moveText,
  startedAt,
  endedAt,
  outageMs,
  uncountedMs,
  lostMs,
  operation,
}: HistoryRow): string[] {
  return [
    ...(moveText === null ? [] : [moveText]),
    endedAt === null ? 'not finished' : `took ${formatDuration(endedAt - startedAt)}`,
    ...(outageMs === null ? [] : [`downtime ${outageText(outageMs, uncountedMs)}`]),
    ...(lostMs === null ? [] : [`data loss ${formatDuration(lostMs)}`]),
    operation,
  ];
}
