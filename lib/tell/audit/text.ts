/** Writes the output of `audit`. Pure. */
import { table } from '../tables.ts';
import { fill, hanging } from '../wrap.ts';
import { capital } from '../../text.ts';
import { code, list, plain, table as markdownTable } from '../markdown.ts';
import type { Advice, NodeAudit } from './model.ts';
import {
  columnsOf,
  emptyText,
  fateText,
  nodeName,
  offTexts,
  othersText,
  rowsOf,
  timesText,
  troublesOf,
  verdictText,
  withContainers,
  worstText,
} from './words.ts';

const INDENT = '  ';

type Steps = readonly Advice[];

function titled(steps: Steps, risks: Steps): (readonly [string, Steps])[] {
  return [
    ['To lose less', steps],
    ['Risk', risks],
  ];
}

/** `columns`: Infinity means that no line is broken. */
export function auditText(
  audit: readonly NodeAudit[],
  columns: number,
  steps: Steps = [],
  risks: Steps = [],
): string {
  const blocks = withContainers(audit).map((node) => {
    const rows = rowsOf(node, audit);
    const others = othersText(node);
    return [
      ...hanging(`${deathText(node, audit)}: ${headOf(node, rows)}`, columns, ''),
      ...troublesOf(node).flatMap(({ text, remedy, commands }) => [
        ...hanging(text, columns, INDENT),
        ...(remedy === null ? [] : hanging(`→ ${remedy}`, columns, `${INDENT}${INDENT}`)),
        ...commands.map((command) => `${INDENT}${INDENT}$ ${command}`),
      ]),
      ...(rows.length === 0
        ? []
        : table(columnsOf(node), rows, columns - INDENT.length)
            .split('\n')
            .map((line) => `${INDENT}${line}`)),
      ...(others === null ? [] : [`${INDENT}${others}`]),
    ].join('\n');
  });
  const end = [emptyText(audit) ?? [], offTexts(audit), verdictText(audit), timesText(audit) ?? []].flat();
  const advice = titled(steps, risks).flatMap(([title, all]) =>
    all.map(({ text, fix, commands }) =>
      [
        ...hanging(`${title}: ${text}`, columns, ''),
        ...(fix === null ? [] : hanging(`→ ${fix}`, columns, INDENT)),
        ...commands.map((command) => `${INDENT}$ ${command}`),
      ].join('\n'),
    ),
  );
  return [...blocks, ...advice, end.flatMap((line) => fill(line, columns, '')).join('\n')].join('\n\n');
}

/** The heading, `pve1 dies`; for a node that is down already, the present fate of its containers. */
function deathText(node: NodeAudit, audit: readonly NodeAudit[]): string {
  return `${nodeName(node, audit)} ${node.isDown ? 'is down' : 'dies'}`;
}

/** The audit for a wiki, an issue, or the summary of a CI job. */
export function auditMarkdown(audit: readonly NodeAudit[], steps: Steps = [], risks: Steps = []): string {
  const [times, empty] = [timesText(audit), emptyText(audit)];
  return [
    `**${plain(verdictText(audit))}**`,
    ...(times === null ? [] : [times]),
    ...(empty === null ? [] : [plain(empty)]),
    ...offTexts(audit).map(plain),
    ...withContainers(audit).flatMap((node) => {
      const rows = rowsOf(node, audit);
      const others = othersText(node);
      const items = [
        ...troublesOf(node).map(({ text, remedy, commands }) =>
          [plain(text), ...(remedy === null ? [] : [`→ ${plain(remedy)}`]), ...commands.map(code)].join(' '),
        ),
        ...(others === null ? [] : [others]),
      ];
      return [
        `### ${plain(deathText(node, audit))}: ${plain(headOf(node, rows))}`,
        ...(items.length === 0 ? [] : [list(items)]),
        ...(rows.length === 0
          ? []
          : [
              markdownTable(
                columnsOf(node).map(capital),
                rows.map((row) => row.map(plain)),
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
                [plain(text), ...(fix === null ? [] : [`→ ${plain(fix)}`]), ...commands.map(code)].join(' '),
              ),
            ),
          ],
    ),
  ].join('\n\n');
}

/** The heading. If the rows are left out, it names the worst of them. */
function headOf(node: NodeAudit, rows: readonly unknown[]): string {
  const worst = worstText(node);
  return rows.length > 0 || worst === '' ? fateText(node) : `${fateText(node)}; ${worst}`;
}
