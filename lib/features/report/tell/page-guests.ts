/** The page's table of guests. Pure. */

import { standbyText } from '../../../decide/standby/overview.ts';
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import { drillHistoryText } from '../../../model/copies/drill-text.ts';
import { locationCell } from '../../../tell/views/status-table.ts';
import type { Backup } from './backups.ts';
import { bars, curve } from './charts.ts';
import { badge, cards, type Severity } from './components.ts';
import { latencyText, percentText } from './figures.ts';
import { html, type Html, type Value } from './html.ts';
import type { PredictedOutcome, Report, ReportGuest } from './model.ts';

const VERDICTS: Readonly<Record<string, Severity>> = { healthy: 'ok', unhealthy: 'bad' };

export function guestsTable({ at, containers, looked }: Report): Html {
  return cards(
    {
      kind: 'containers',
      caption:
        'Problems come first. Each bar is an hour or a day. Latency is the 7-day median and 95th percentile.',
      columns: {
        Guest: '',
        State: 'state bare',
        'Last 3 days': 'chart',
        Latency: 'chart',
        'Last 90 days': 'chart',
        'Last backup': '',
        'What if it failed': '',
      },
    },
    containers.map((guest) => [
      html`${guest.container}${guest.mode === 'protect' ? null : html`<span class="sub">${guest.mode} only</span>`}`,
      stateOf(guest),
      hoursOf(guest),
      latencyOf(guest),
      daysOf(guest),
      backupOf(guest, at),
      looked ? fatesOf(guest) : html`<span class="soft">not checked</span>`,
    ]),
  );
}

function stateOf(guest: ReportGuest): Value {
  const { error, verdict, detail, current, cluster } = guest;
  const place =
    current === null
      ? locationCell(guest)
      : `${current.cluster === cluster ? '' : `${current.cluster}/`}${current.node}, ${guestLabel(current)}`;
  const fault = guest.runsTwice === true ? 'running twice' : error === null ? null : 'error state';
  return html`${fault === null ? badge(VERDICTS[verdict] ?? 'warn', verdict) : badge('bad', fault)}
    ${place}<span class="sub">${detail}</span>`;
}

const NOTHING = html`<span class="soft">no runs yet</span>`;

function hoursOf({ container, hours: { availability }, averages: { day } }: ReportGuest): Value {
  if (availability.every((share) => share === null)) return NOTHING;
  const failed = availability.filter((share) => share !== null && share < 1).length;
  return html`${bars(availability, 0.9, `${container}: ${failed} of the last ${availability.length} hours with a failure`)}
    <span class="sub">today ${percentText(day.availability)}</span>`;
}

function latencyOf({ container, hours: { latencyMs }, averages: { week } }: ReportGuest): Value {
  const most = Math.max(...latencyMs.map((ms) => ms ?? 0));
  if (most === 0) return '–';
  return html`${curve(latencyMs, `${container}: hourly latency, up to ${latencyText(most)}`)}
    <span class="sub">${latencyText(week.p50Ms)} / ${latencyText(week.p95Ms)}</span>`;
}

function daysOf({ container, averages: { month }, days, history }: ReportGuest): Value {
  if (month.runs === 0) return NOTHING;
  const known = days.flatMap(({ date, figures }) => (figures === null ? [] : [{ date, figures }]));
  const failed = history.filter((share) => share !== null && share < 1).length;
  return html`${bars(history, 0.99, `${container}: ${failed} of the last ${history.length} days with an outage`)}
    <details>
      <summary>
        <span class="hidden">${container}: </span>${percentText(month.availability)} in 30 days
      </summary>
      <table class="days">
        <caption class="hidden">
          Daily statistics of ${container}
        </caption>
        <thead>
          <tr>
            <th scope="col">Day</th>
            <th scope="col">Up</th>
            <th scope="col">Latency</th>
          </tr>
        </thead>
        <tbody>
          ${known
            .toReversed()
            .slice(0, 14)
            .map(
              ({ date, figures: f }) =>
                html`<tr>
                  <th scope="row">${date.slice(5)}</th>
                  <td>${percentText(f.availability)}</td>
                  <td>${latencyText(f.p50Ms)}</td>
                </tr>`,
            )}
        </tbody>
      </table>
    </details>`;
}

const BACKUPS: Readonly<Record<Backup['kind'], readonly [Severity, string]>> = {
  fresh: ['ok', 'fresh'],
  late: ['warn', 'near age limit'],
  old: ['bad', 'too old'],
  none: ['bad', 'none'],
  unknown: ['mute', 'unknown'],
};

function backupOf({ backup: { kind, text }, drilled, standby }: ReportGuest, now: number): Value {
  return html`${badge(...BACKUPS[kind])}<span class="sub">${text}</span
    >${drilled === null ? null : html`<span class="sub">${drillHistoryText(drilled, now)}</span>`}${standby === null ? null : html`<span class="sub">${standbyText(standby, now)}</span>`}`;
}

const FATES: Readonly<Record<PredictedOutcome['outcome'], readonly [Severity, string]>> = {
  automatic: ['ok', 'would recover'],
  'by-hand': ['warn', 'would wait for you'],
  nothing: ['mute', 'no action'],
  blocked: ['bad', 'would stay down'],
};

function fatesOf({ mode, nodeDies, serviceDies }: ReportGuest): Value {
  if (mode !== 'protect') return html`<span class="soft">no action (observe mode)</span>`;
  const fate = (what: string, outcome: PredictedOutcome | null): Html =>
    html`<span class="line">${what}: ${outcome === null ? 'unknown' : badge(...FATES[outcome.outcome])}</span
      >${outcome?.outcome === 'blocked' ? html`<span class="sub">${outcome.text}</span>` : null}`;
  // The guest is down together with its node.
  if (nodeDies !== null && serviceDies === null) return fate('node', nodeDies);
  return nodeDies?.outcome === serviceDies?.outcome && nodeDies?.outcome !== 'blocked'
    ? fate('node or service', nodeDies)
    : html`${fate('node', nodeDies)}${fate('service', serviceDies)}`;
}
