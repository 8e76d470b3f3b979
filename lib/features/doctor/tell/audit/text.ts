/** Writes the output of `audit`. Pure. */

import { code, list, escapeMarkdown, table as markdownTable } from '../../../../tell/formats/markdown.ts';
import { table } from '../../../../tell/formats/tables.ts';
import { wrapText, wrapHanging } from '../../../../tell/formats/wrap.ts';
import { capitalize, listed } from '../../../../util/text.ts';
import { type Advice, type NodeAudit, type UnauditedGuest, lossTexts } from './model.ts';
import {
  AUDIT_COLUMNS,
  columnsText,
  emptyText,
  gapsText,
  outcomeSummary,
  nodeName,
  offTexts,
  othersText,
  rowsOf,
  timesText,
  auditProblems,
  auditSummary,
  withGuests,
  worstText,
} from './phrases.ts';
import { standbyTexts } from './standbys.ts';

const INDENT = '  ';

type Steps = readonly Advice[];

function titled(steps: Steps, risks: Steps): (readonly [string, Steps])[] {
  return [
    ['To reduce data loss', steps],
    ['Risk', risks],
  ];
}

/** `columns`: Infinity disables line wrapping. */
export function auditText(
  audit: readonly NodeAudit[],
  columns: number,
  steps: Steps = [],
  risks: Steps = [],
  unaudited: readonly UnauditedGuest[] = [],
): string {
  const blocks = withGuests(audit).map((node) => {
    const rows = rowsOf(node, audit);
    return [
      ...wrapHanging(`${nodeFailureHeading(node, audit)}: ${headOf(node, rows)}`, columns, ''),
      ...auditProblems(node).flatMap(({ text, remedy, commands }) => [
        ...wrapHanging(text, columns, INDENT),
        ...(remedy === null ? [] : wrapHanging(`→ ${remedy}`, columns, `${INDENT}${INDENT}`)),
        ...commands.map((command) => `${INDENT}${INDENT}$ ${command}`),
      ]),
      ...(rows.length === 0
        ? []
        : table(AUDIT_COLUMNS, rows, columns - INDENT.length)
            .split('\n')
            .map((line) => `${INDENT}${line}`)),
      ...remarksOf(node).flatMap((remark) => wrapHanging(remark, columns, INDENT)),
    ].join('\n');
  });
  const end = [
    emptyText(audit) ?? [],
    offTexts(audit),
    auditSummary(audit, unaudited),
    columnsText(audit) ?? [],
    timesText(audit) ?? [],
  ].flat();
  const advice = titled(steps, risks).flatMap(([title, all]) =>
    all.map(({ text, fix, commands }) =>
      [
        ...wrapHanging(`${title}: ${text}`, columns, ''),
        ...(fix === null ? [] : wrapHanging(`→ ${fix}`, columns, INDENT)),
        ...commands.map((command) => `${INDENT}$ ${command}`),
      ].join('\n'),
    ),
  );
  return [...blocks, ...advice, end.flatMap((line) => wrapText(line, columns, '')).join('\n')].join('\n\n');
}

function remarksOf(node: NodeAudit): string[] {
  return [
    ...lossTexts(node.containers),
    gapsText(node),
    ...standbyTexts(node),
    restartText(node),
    othersText(node),
  ].filter((text) => text !== null);
}

function restartText({ node, containers }: NodeAudit): string | null {
  const names = containers.flatMap(({ container, autoRestart }) => (autoRestart === true ? container : []));
  return names.length === 0
    ? null
    : `While ${node} is online, ProxWarden restarts ${listed(names)} after a failure, but moves nothing (failover.autoRestart).`;
}

/** The heading for a node: a hypothetical failure, or the current situation if the node is already down. */
function nodeFailureHeading(node: NodeAudit, audit: readonly NodeAudit[]): string {
  return node.isDown ? `${nodeName(node, audit)} is down` : `If ${nodeName(node, audit)} fails`;
}

/** The audit for a wiki, an issue, or the summary of a CI job. */
export function auditMarkdown(
  audit: readonly NodeAudit[],
  steps: Steps = [],
  risks: Steps = [],
  unaudited: readonly UnauditedGuest[] = [],
): string {
  const [times, empty] = [timesText(audit), emptyText(audit)];
  return [
    `**${escapeMarkdown(auditSummary(audit, unaudited))}**`,
    ...(times === null ? [] : [times]),
    ...(empty === null ? [] : [escapeMarkdown(empty)]),
    ...offTexts(audit).map(escapeMarkdown),
    ...withGuests(audit).flatMap((node) => {
      const rows = rowsOf(node, audit);
      const items = [
        ...auditProblems(node).map(({ text, remedy, commands }) =>
          [
            escapeMarkdown(text),
            ...(remedy === null ? [] : [`→ ${escapeMarkdown(remedy)}`]),
            ...commands.map(code),
          ].join(' '),
        ),
        ...remarksOf(node).map(escapeMarkdown),
      ];
      return [
        `### ${escapeMarkdown(nodeFailureHeading(node, audit))}: ${escapeMarkdown(headOf(node, rows))}`,
        ...(items.length === 0 ? [] : [list(items)]),
        ...(rows.length === 0
          ? []
          : [
              markdownTable(
                AUDIT_COLUMNS.map((title) => capitalize(title.toLowerCase())),
                rows.map((row) => row.map(escapeMarkdown)),
              ),
            ]),
      ];
    }),
    ...titled(steps, risks).flatMap(([title, all]) =>
      all.length === 0
        ? []
        : [
            `### ${title}`,
            list(
              all.map(({ text, fix, commands }) =>
                [
                  escapeMarkdown(text),
                  ...(fix === null ? [] : [`→ ${escapeMarkdown(fix)}`]),
                  ...commands.map(code),
                ].join(' '),
              ),
            ),
          ],
    ),
  ].join('\n\n');
}

/** The heading. If the rows are omitted, it includes the worst case. */
function headOf(node: NodeAudit, rows: readonly unknown[]): string {
  const worst = worstText(node);
  return rows.length > 0 || worst === '' ? outcomeSummary(node) : `${outcomeSummary(node)}; ${worst}`;
}
