/**
 * The report as a block of the datacenter notes. It is HTML without an empty line, inside which Markdown is not
 * interpreted, so foreign text cannot become a link or an image. Pure.
 */

import { encodeBlock } from '../../../model/cluster/notes-block.ts';
import { INTERNAL } from '../../../model/internal.ts';
import { counted } from '../../../util/text.ts';
import { formatStamp, HOUR_MS, MINUTE_MS, zoneOf } from '../../../util/units.ts';
import { prose, type Severity } from './components.ts';
import { html, type Html, type Value } from './html.ts';
import { incidentsOf } from './incident.ts';
import { isUnprotected, type Report, type ReportGuest } from './model.ts';
import { headline, healthOf } from './summary.ts';

/** An unchanged block is renewed at this age. */
export const RENEWAL_MS = HOUR_MS;
const EXPIRY_MS = RENEWAL_MS + 10 * MINUTE_MS;
const MAX_GUESTS = 50;
const MAX_ACTIONS = 5;
const MAX_REASONS = 2;

/** Classes of Proxmox's web interface. */
const ICONS: Readonly<Record<Severity, string>> = {
  bad: 'fa-times critical',
  warn: 'fa-exclamation-triangle warning',
  mute: 'fa-minus faded',
  ok: 'fa-check good',
};
const RANKS: Readonly<Record<Severity, number>> = { bad: 0, warn: 1, mute: 2, ok: 3 };

/** Lists as much as fits into `maxBytes`, problems first, and counts the rest. */
export function notesBlock(report: Report, digest: string, maxBytes: number): string {
  const { at, looked, containers } = report;
  const actions = actionsOf(report);
  const guests = containers.toSorted((a, b) => rankOf(a) - rankOf(b));
  for (let limit = MAX_GUESTS; ; limit = Math.floor(limit * 0.8)) {
    // A command must not be cut, so an action that is too long is only counted.
    const shown = actions
      .filter(({ text }) => text.length < maxBytes / 4)
      .slice(0, Math.min(limit, MAX_ACTIONS));
    const { text } = html`<h2>ProxWarden at ${minuteOf(at)}: ${headline(report)}</h2>
      <p>
        <b>Outdated after ${minuteOf(at + EXPIRY_MS)} ${zoneOf(at + EXPIRY_MS)}.</b> ${freezeText(report)};
        <code>proxwarden status</code> shows the present state.
      </p>
      ${shown}
      ${shown.length === actions.length ? null : html`<p><b>Not listed: ${counted(actions.length - shown.length, 'alert')}.</b></p>`}
      ${guestTable(guests.slice(0, limit), looked)} ${unlisted(guests.slice(limit))}
      <hr />`;
    const lines = text.replaceAll(/\s*\n\s*/g, ' ').replaceAll(/<(?:p|tr)>/g, '\n$&');
    const block = encodeBlock(lines, { at, digest });
    if (block.length <= maxBytes || limit === 0) return block;
  }
}

function freezeText({ nodes }: Report): string {
  return nodes.length === 2
    ? 'Without a QDevice, the outage of one of two nodes cannot appear here'
    : 'This text freezes without quorum';
}

function minuteOf(at: number): string {
  return formatStamp(at).slice(0, -3);
}

function icon(severity: Severity): Html {
  return html`<i class="fa ${ICONS[severity]}"></i>`;
}

function actionsOf(report: Report): Html[] {
  const incidents = incidentsOf(report).map(({ title, isOutage, reasons, steps }) => {
    const lines = [...reasons.slice(0, MAX_REASONS), ...steps.map((step) => `→ ${step}`)];
    return html`<p>
      ${icon(isOutage ? 'bad' : 'warn')} <b>${title}</b>${lines.map((line) => html`<br />${prose(line)}`)}
    </p>`;
  });
  return [
    ...incidents,
    ...report[INTERNAL].remarks.map((text) => html`<p>${icon('warn')} ${prose(text)}</p>`),
  ];
}

function conditionOf(guest: ReportGuest): readonly [Severity, string] {
  const health = healthOf(guest);
  return health[0] === 'ok' && isUnprotected(guest) ? ['warn', 'not protected'] : health;
}

function rankOf(guest: ReportGuest): number {
  return RANKS[conditionOf(guest)[0]];
}

function guestTable(guests: readonly ReportGuest[], looked: boolean): Value {
  if (guests.length === 0) return null;
  const titles = ['Guest', 'State', 'Node', ...(looked ? ['Newest backup', 'If its node fails'] : [])];
  const rows = guests.map((guest) => {
    const [severity, state] = conditionOf(guest);
    const cells = [
      guest.container,
      html`${icon(severity)} ${state}`,
      guest.current?.node ?? 'unknown',
      ...(looked ? [backupCell(guest), outcomeCell(guest)] : []),
    ];
    return html`<tr>
      ${cells.map((cell) => html`<td>${cell}</td>`)}
    </tr>`;
  });
  return html`<table>
      <thead>
        <tr>
          ${titles.map((title) => html`<th align="left">${title}</th>`)}
        </tr>
      </thead>
      ${rows}
    </table>
    ${looked ? null : html`<p>Backups and predictions are not verified at present. Run <code>proxwarden audit</code>.</p>`}`;
}

function backupCell({ backup: { kind, at } }: ReportGuest): string {
  if (at === null) return kind === 'none' ? 'none usable' : 'not checked';
  return `${minuteOf(at)}${kind === 'old' ? ' (too old)' : ''}`;
}

function outcomeCell({ mode, nodeDies, verdict }: ReportGuest): Value {
  if (mode !== 'protect') return 'no failover';
  if (nodeDies === null) return 'not verified';
  // The failure may have happened, and then the actions above apply.
  if (verdict === 'unhealthy') return 'already down';
  if (nodeDies.outcome === 'automatic') return 'automatic failover';
  return nodeDies.outcome === 'by-hand' ? 'you confirm the failover' : prose(nodeDies.text);
}

function unlisted(guests: readonly ReportGuest[]): Value {
  if (guests.length === 0) return null;
  const problems = guests.filter((guest) => rankOf(guest) <= RANKS.warn).length;
  return html`<p>Not listed: ${counted(guests.length, 'guest')}, ${problems || 'none'} with a problem.</p>`;
}
