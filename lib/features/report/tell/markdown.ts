/** Writes the report as Markdown: for an issue, a wiki, the summary of a CI job. Pure. */

import { standbyText } from '../../../decide/standby/overview.ts';
import { drillHistoryText } from '../../../model/copies/drill-text.ts';
import { revisionText } from '../../../model/inventory/checkout.ts';
import { code, list, escapeMarkdown, table } from '../../../tell/formats/markdown.ts';
import { statusCell } from '../../../tell/views/history.ts';
import { nodeCells } from '../../../tell/views/node-table.ts';
import { locationCell } from '../../../tell/views/status-table.ts';
import { formatDuration, formatStamp, zoneOf } from '../../../util/units.ts';
import { auditCells, offTexts } from '../../doctor/tell/audit/phrases.ts';
import { groupedFindings } from '../../doctor/tell/doctor.ts';
import { latencyText, percentText } from './figures.ts';
import type { PredictedOutcome, Report, ReportGuest } from './model.ts';
import { outageRows } from './outages.ts';
import { findingTexts, headline, tiles } from './summary.ts';

/** How many outages are shown, the newest first. */
const OUTAGES = 20;

export function reportMarkdown(report: Report): string {
  const { nodes, containers, audit, consequences, findings, operations, notices, looked, at } = report;
  const outages = outageRows(containers, at).slice(0, OUTAGES);
  const [down, lost] = [auditCells(audit, { isDown: true }), auditCells(audit, { isDown: false })];
  const off = offTexts(audit);
  return [
    `# ProxWarden: ${escapeMarkdown(headline(report))}`,
    `As of ${formatStamp(at)} ${zoneOf(at)}${looked ? '' : ', from the stored state, without polling'}${report.revision === undefined ? '' : `. Inventory: ${revisionText(report.revision)}`}.`,
    list(
      tiles(report).map(
        ({ what, figure, note }) =>
          `${what}: **${escapeMarkdown(figure)}**${note === null ? '' : `, ${escapeMarkdown(note)}`}`,
      ),
    ),
    ...(notices.length === 0 ? [] : [list(notices.map((text) => `⚠ ${escapeMarkdown(text)}`))]),
    ...(down.length === 0 ? [] : ['## Current outage', auditTable(down)]),
    '## Nodes',
    table(
      ['Node', 'State', 'Power', 'Last seen', 'Detail'],
      nodeCells(nodes, at).map((cells) => cells.map(escapeMarkdown)),
    ),
    '## Guests',
    table(
      [
        'Guest',
        'State',
        'Location',
        'Latency p50 / p95',
        'Availability 7 / 30 d',
        'Last backup',
        'If its node failed',
        'If its service failed',
      ],
      containers.map((guest) => guestRow(guest, at)),
    ),
    '## Outages',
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
    ...(lost.length + off.length === 0 ? [] : ['## What if a node failed (hypothetical)']),
    ...(lost.length === 0 ? [] : [auditTable(lost)]),
    ...(off.length === 0 ? [] : [list(off.map(escapeMarkdown))]),
    ...consequences.flatMap(({ cluster, rows }) => [
      `## What-if details for ${escapeMarkdown(cluster)} (hypothetical)`,
      table(
        ['Scenario', 'Guests', 'Result'],
        rows.map(({ event, containers: names, text, commands, remedy, back }) => [
          escapeMarkdown(event),
          escapeMarkdown(names.join(', ')),
          [
            escapeMarkdown(text),
            ...(back === null ? [] : [back]),
            ...(remedy === null ? [] : [`→ ${escapeMarkdown(remedy)}`]),
            ...commands.map(code),
          ].join('<br>'),
        ]),
      ),
    ]),
    ...(looked
      ? [
          '## To fix',
          findings.length === 0 ? 'No warnings or failures.' : list(groupedFindings(findings).map(finding)),
        ]
      : []),
    '## Operations',
    operations.length === 0
      ? 'No operations yet.'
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
            op.outageMs === null ? '–' : formatDuration(op.outageMs),
            op.lostMs === null ? '–' : formatDuration(op.lostMs),
            escapeMarkdown(op.moveText ?? '–'),
          ]),
        ),
  ].join('\n\n');
}

function auditTable(cells: ReturnType<typeof auditCells>): string {
  return table(
    ['Failed node', 'Result', 'Obstacles'],
    cells.map(({ node, what, troubles }) => [
      escapeMarkdown(node),
      escapeMarkdown(what),
      troubles
        .flatMap(({ text, remedy, commands }) => [
          escapeMarkdown(text),
          ...(remedy === null ? [] : [`→ ${escapeMarkdown(remedy)}`]),
          ...commands.map(code),
        ])
        .join('<br>') || '–',
    ]),
  );
}

function guestRow(guest: ReportGuest, at: number): string[] {
  const { week, month } = guest.averages;
  return [
    `**${escapeMarkdown(guest.container)}**${guest.mode === 'protect' ? '' : ` (${guest.mode} only)`}`,
    `${guest.error === null ? `${guest.runsTwice === true ? 'running twice' : guest.verdict}: ` : ''}${escapeMarkdown(guest.detail)}`,
    escapeMarkdown(locationCell(guest)),
    `${latencyText(week.p50Ms)} / ${latencyText(week.p95Ms)}`,
    `${percentText(week.availability)} / ${percentText(month.availability)}`,
    escapeMarkdown(
      [
        guest.backup.text,
        ...(guest.drilled === null ? [] : [drillHistoryText(guest.drilled, at)]),
        ...(guest.standby === null ? [] : [standbyText(guest.standby, at)]),
      ].join('; '),
    ),
    fate(guest.nodeDies),
    fate(guest.serviceDies),
  ];
}

const FATES: Readonly<Record<PredictedOutcome['outcome'], string>> = {
  automatic: 'would recover',
  'by-hand': 'would wait for you',
  nothing: 'no action',
  blocked: '**blocked**',
};

function fate(outcome: PredictedOutcome | null): string {
  return outcome === null ? '–' : FATES[outcome.outcome];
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
