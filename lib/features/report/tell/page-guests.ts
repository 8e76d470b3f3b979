/** The page's list of guests: one row with an availability bar for each, which unfolds to its details. Pure. */

import { locationCell } from '../../../tell/views/status-table.ts';
import { bars, curve } from './charts.ts';
import { badge, prose } from './components.ts';
import { downtimeText, latencyText, percentText, uptimeText } from './figures.ts';
import { html, type Html, type Value } from './html.ts';
import { isDown, sinceText } from './incident.ts';
import { isUnprotected, type Report, type ReportGuest } from './model.ts';
import { backupText, healthOf } from './summary.ts';

/** A history of up to this many days fits into the hourly bars. */
const HOURLY_DAYS = 3;

export function guestList({ at, containers, period: { month } }: Report): Html {
  const isHourly =
    month === null &&
    containers.every(({ history }) => history.slice(0, -HOURLY_DAYS).every((share) => share === null));
  return html`<ul class="guests">
      ${containers.map(
        (guest) =>
          html`<li>
            <details>
              <summary>
                <span class="name"
                  ><strong>${guest.container}</strong> ${badge(...healthOf(guest))}
                  ${isUnprotected(guest) ? badge('warn', guest.backup.kind === 'old' ? 'backup too old' : 'not protected') : null}
                  <span class="soft small">${guest.current?.node ?? null}</span></span
                >
                <span class="soft small uptime">${uptimeText(guest.uptime)}</span>
                ${isHourly ? hourBars(guest) : dayBars(guest)}
              </summary>
              ${facts(guest, at, isHourly)}
            </details>
          </li>`,
      )}
    </ul>
    <p class="soft small">
      One bar per ${isHourly ? 'hour' : 'day'}, the newest on the right. Gray: not monitored.
    </p>`;
}

function countFailed(shares: readonly (number | null)[]): string {
  const known = shares.filter((share) => share !== null);
  return `${known.filter((share) => share < 1).length} of ${known.length} monitored`;
}

function hourBars({ container, hours: { availability } }: ReportGuest): Html {
  return bars(availability, 0.9, `${container}: ${countFailed(availability)} hours with a failure`);
}

function dayBars({ container, history }: ReportGuest): Html {
  return bars(history, 0.99, `${container}: ${countFailed(history)} days with an outage`);
}

function facts(guest: ReportGuest, now: number, isHourly: boolean): Html {
  const badDays = guest.days.flatMap(({ date, figures }) =>
    figures === null || figures.downMs === 0 ? [] : [`${date}: ${percentText(figures.availability)}`],
  );
  const all: Readonly<Record<string, Value>> = {
    State: prose(`${guest.detail}${isDown(guest) ? sinceText([guest], now) : ''}`),
    Mode: guest.mode === 'protect' ? null : `${guest.mode} only`,
    Location: locationCell(guest),
    'Last backup': backupText(guest, now),
    Downtime: downtimeText(guest.uptime),
    'Recent outages':
      badDays.length === 0
        ? null
        : badDays.toReversed().map((text) => html`<span class="line">${text}</span>`),
    'Last 72 hours': isHourly ? null : hourBars(guest),
    Latency: latencyOf(guest),
  };
  return html`<dl>
    ${Object.entries(all).map(([name, value]) =>
      value === null
        ? null
        : html`<dt>${name}</dt>
            <dd>${value}</dd>`,
    )}
  </dl>`;
}

function latencyOf({ container, hours: { latencyMs }, averages: { week } }: ReportGuest): Value {
  const most = Math.max(...latencyMs.map((ms) => ms ?? 0));
  if (most === 0) return null;
  return html`median ${latencyText(week.p50Ms)}, 95th percentile ${latencyText(week.p95Ms)}
  ${curve(latencyMs, `${container}: hourly latency, up to ${latencyText(most)}`)}`;
}
