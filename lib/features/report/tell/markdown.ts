/** Writes the report as Markdown: for an issue, a wiki, the summary of a CI job. Pure. */

import { outageText } from '../../../decide/times/cost.ts';
import { INTERNAL } from '../../../model/internal.ts';
import { code, list, escapeMarkdown, table } from '../../../tell/formats/markdown.ts';
import { statusCell } from '../../../tell/views/history.ts';
import { locationCell } from '../../../tell/views/status-table.ts';
import { formatDuration, formatStamp, zoneOf } from '../../../util/units.ts';
import { groupedFindings } from '../../doctor/tell/doctor.ts';
import { downtimeText, latencyText, uptimeText } from './figures.ts';
import { incidentsOf } from './incident.ts';
import type { Report, ReportGuest } from './model.ts';
import { listedOutages } from './outages.ts';
import { titleFor } from './period.ts';
import { HYPOTHETICAL, predictionsOf } from './predictions.ts';
import { backupText, findingTexts, headline, healthOf, nodeFacts, originText } from './summary.ts';

export function reportMarkdown(report: Report): string {
  const { containers, findings, operations, period, looked, at } = report;
  const outages = listedOutages(report);
  const notices = [
    ...incidentsOf(report).map(({ title, reasons, steps }) =>
      [`${title}: ${reasons.join('; ')}`, ...steps].join(' → '),
    ),
    ...report[INTERNAL].remarks,
  ];
  return [
    `# ProxWarden: ${escapeMarkdown(headline(report))}`,
    escapeMarkdown(originText(report)),
    ...(notices.length === 0 ? [] : [list(notices.map((text) => `⚠ ${escapeMarkdown(text)}`))]),
    '## Nodes',
    table(
      ['Node', 'State', 'Power', 'Last seen', 'Detail'],
      nodeFacts(report).map((cells) => cells.map(escapeMarkdown)),
    ),
    '## Guests',
    table(
      [
        'Guest',
        'State',
        'Location',
        'Latency p50 / p95',
        titleFor('Availability', period),
        'Downtime',
        'Last backup',
      ],
      containers.map((guest) => guestRow(guest, at)),
    ),
    `## ${titleFor('Outages', period)}`,
    outages.length === 0
      ? 'None.'
      : table(
          [`Since (${zoneOf(at)})`, 'Guest', 'Duration', 'Cause', 'Action taken'],
          outages.map(({ since, container, lasted, cause, done }) => [
            formatStamp(since),
            escapeMarkdown(container),
            lasted,
            escapeMarkdown(cause ?? 'not recorded on this host'),
            escapeMarkdown(done.join('; ') || 'none'),
          ]),
        ),
    ...predictionsSection(report),
    ...(looked
      ? [
          '## To fix',
          findings.length === 0 ? 'No warnings or failures.' : list(groupedFindings(findings).map(finding)),
        ]
      : []),
    `## ${titleFor('Operations', period)}`,
    operations.length === 0
      ? 'None.'
      : table(
          [
            `Started (${zoneOf(at)})`,
            'Guest',
            'Operation',
            'Status',
            'Duration',
            'Downtime',
            'Data loss',
            'Move',
          ],
          operations.map((op) => [
            formatStamp(op.startedAt),
            escapeMarkdown(op.container),
            op.label,
            statusCell(op),
            op.endedAt === null ? '–' : formatDuration(op.endedAt - op.startedAt),
            op.outageMs === null ? '–' : outageText(op.outageMs, op.uncountedMs),
            op.lostMs === null ? '–' : formatDuration(op.lostMs),
            escapeMarkdown(op.moveText ?? '–'),
          ]),
        ),
  ].join('\n\n');
}

function predictionsSection(report: Report): string[] {
  const rows = predictionsOf(report).map(({ scenario, results }) => [
    escapeMarkdown(scenario),
    results
      .flatMap(({ text, remedy, commands }) => [
        escapeMarkdown(text),
        ...(remedy === null ? [] : [`→ ${escapeMarkdown(remedy)}`]),
        ...commands.map(code),
      ])
      .join('<br>'),
  ]);
  return rows.length === 0 ? [] : ['## Predictions', HYPOTHETICAL, table(['Scenario', 'Result'], rows)];
}

function guestRow(guest: ReportGuest, at: number): string[] {
  const { week } = guest.averages;
  return [
    `**${escapeMarkdown(guest.container)}**${guest.mode === 'protect' ? '' : ` (${guest.mode} only)`}`,
    `${guest.error === null ? `${healthOf(guest)[1]}: ` : ''}${escapeMarkdown(guest.detail)}`,
    escapeMarkdown(locationCell(guest)),
    `${latencyText(week.p50Ms)} / ${latencyText(week.p95Ms)}`,
    uptimeText(guest.uptime),
    downtimeText(guest.uptime),
    escapeMarkdown(backupText(guest, at)),
  ];
}

function finding(group: Report['findings']): string {
  const [first] = group;
  if (first === undefined) return '';
  const names = [...new Set(group.map((doctorFinding) => doctorFinding.name))].join(', ');
  const once = (words: readonly string[]): string[] => [...new Set(words)];
  return [
    `${first.level === 'fail' ? '**failure**' : 'warning'} ${first.id}, ${escapeMarkdown(names)}:`,
    findingTexts(group).map(escapeMarkdown).join('; '),
    ...once(
      group.flatMap((doctorFinding) =>
        doctorFinding.fix === null ? [] : [`→ ${escapeMarkdown(doctorFinding.fix)}`],
      ),
    ),
    ...once(group.flatMap((doctorFinding) => doctorFinding.commands)).map(code),
  ].join(' ');
}
