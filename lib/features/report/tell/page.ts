/** Writes the report as one HTML page that loads no font, picture or script from elsewhere. Pure. */
import { zoneOf } from '../../../util/units.ts';
import { guestNoun } from '../../../model/cluster/guest-kind.ts';
import { capitalize, counted } from '../../../util/text.ts';
import { groupedFindings, kindText } from '../../doctor/tell/doctor.ts';
import { html, Html } from './html.ts';
import type { Report } from './model.ts';
import { liveHead, LIVE_SCRIPT } from './auto-refresh.ts';
import { auditTable } from './page-audit.ts';
import { guestsTable } from './page-guests.ts';
import { outagesTable } from './page-outages.ts';
import { nodesTable } from './page-nodes.ts';
import { timeline } from './page-operations.ts';
import { badge, cards, prose, time } from './components.ts';
import { STYLE } from './style.ts';
import { findingTexts, headline, stateOf, tiles } from './summary.ts';

/** The whole page. */
export function reportPage(report: Report): string {
  const { containers, consequences, findings, operations } = report;
  const guestWord = guestNoun(containers);
  const parts: readonly (readonly [id: string, title: string, body: Html])[] = [
    ['nodes', 'Nodes', nodesTable(report)],
    ['containers', `${capitalize(guestWord)}s`, guestsTable(report)],
    ['outages', 'Outages', outagesTable(report)],
    ...(report.looked
      ? [
          ['audit', 'If a node dies now', auditTable(report)] as const,
          ['what-if', 'What would happen', whatIf(consequences)] as const,
          ['mend', `To mend (${findings.length})`, findingsList(report)] as const,
        ]
      : []),
    ['operations', 'What was done', timeline(operations)],
  ];
  return `<!doctype html>\n${
    html`<html lang="en" data-at="${report.at}">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        ${liveHead(stateOf(report))}
        <meta name="referrer" content="no-referrer" />
        <meta name="color-scheme" content="light dark" />
        <title>${headline(report)} – ProxWarden</title>
        <style>
          ${new Html(STYLE)}
        </style>
      </head>
      <body>
        <a class="skip" href="#containers">To the ${guestWord}s</a>
        <header>
          <p class="notice" id="old" role="alert" hidden>
            This page has not been renewed since ${time(report.at)}: what it shows is old. Does the machine
            still run that writes it?
          </p>
          <div class="top">
            <h1 class="${stateOf(report)}">ProxWarden: ${headline(report)}</h1>
            <p class="soft small">
              As of ${time(report.at)} (all times are
              ${zoneOf(report.at)})${report.looked ? '' : ', from the state alone: nothing was looked at'}
            </p>
          </div>
          <dl class="tiles">
            ${tiles(report).map(
              ({ what, figure, note }) =>
                html`<div class="tile">
                  <dt>${what}</dt>
                  <dd>${figure}</dd>
                  ${note === null ? null : html`<dd class="note">${note}</dd>`}
                </div>`,
            )}
          </dl>
          ${
            report.notices.length === 0
              ? null
              : html`<ul class="notices" aria-label="To know first">
                  ${report.notices.map((text) => html`<li>${prose(text)}</li>`)}
                </ul>`
          }
          <nav aria-label="Parts of this page">
            <ul>
              ${parts.map(([id, title]) => html`<li><a href="#${id}">${title}</a></li>`)}
            </ul>
          </nav>
        </header>
        <main>
          ${parts.map(
            ([id, title, body]) =>
              html` <section aria-labelledby="${id}">
                <h2 id="${id}" tabindex="-1">${title}</h2>
                ${body}
              </section>`,
          )}
        </main>
        <footer>
          Made by <code>proxwarden report --format html</code> from ${counted(containers.length, guestWord)}.
          Latency is that of the slowest check; availability counts the time between runs that have seen the
          service. Days and hours are those of UTC.
        </footer>
        ${LIVE_SCRIPT}
      </body>
    </html> `.text
  }`;
}

function whatIf(consequences: Report['consequences']): Html {
  if (consequences.length === 0)
    return html`<p class="soft">Nothing is protected, or nothing could be seen.</p>`;
  return html`${consequences.map(
    ({ cluster, rows }) =>
      html`<h3>In ${cluster}</h3>
        ${cards(
          {
            caption: 'Decided by the code that decides in earnest, on what was just seen',
            columns: { If: '', Then: '', What: '' },
          },
          rows.map(({ event, containers, text, commands, remedy, back }) => [
            event,
            html`${prose(text)}${back === null ? null : html`<span class="sub">${back}</span>`}${remedy === null ? null : html`<span class="sub">→ ${prose(remedy)}</span>`}${commands.map((command) => html`<code>${command}</code>`)}`,
            containers.join(', '),
          ]),
        )}`,
  )}`;
}

function findingsList({ findings, blind }: Report): Html {
  if (findings.length === 0)
    return html`<p class="soft">
      ${blind ? 'No cluster could be seen.' : 'Nothing: doctor has found no warning and no failure.'}
    </p>`;
  return html`<ul class="findings">
    ${groupedFindings(findings).map((group) => {
      const [first] = group;
      if (first === undefined) return null;
      const names = [...new Set(group.map((finding) => finding.name))];
      return html`<li>
        ${badge(first.level === 'fail' ? 'bad' : 'warn', first.level === 'fail' ? 'failure' : 'warning')}
        <strong>${first.kind === names[0] ? '' : `${kindText(group)} `}${names.join(', ')}</strong>
        <span class="soft small">${first.id}</span>
        ${findingTexts(group).map((text) => html`<p>${prose(text)}</p>`)}
        ${[...new Set(group.flatMap((finding) => finding.fix ?? []))].map((fix) => html`<p class="soft">→ ${prose(fix)}</p>`)}
        ${[...new Set(group.flatMap((finding) => finding.commands))].map((command) => html`<code>${command}</code>`)}
      </li>`;
    })}
  </ul>`;
}
