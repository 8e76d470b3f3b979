/** The full output of `doctor`: findings first, then a line for every checked subject, then the predictions. Pure. */

import { guestNoun } from '../../../model/cluster/guest-kind.ts';
import { wrapText, wrapHanging } from '../../../tell/formats/wrap.ts';
import { groupBy } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import type { Diagnosis, SubjectLine } from '../decide/diagnose.ts';
import type { DoctorFinding, FindingLevel, Subject, SubjectKind } from '../decide/facts.ts';
import { blockReason, remedy } from '../decide/predictions/block-reason.ts';
import { predictionRows, predictionTable, unmeasured } from './consequences.ts';
import { notVerifiedText } from './not-verified.ts';

const LABEL: Readonly<Record<SubjectLine['level'], string>> = {
  fail: 'FAIL',
  warn: 'WARN',
  note: 'note',
  ok: 'ok',
  unknown: '?',
};
export const INDENT = ' '.repeat(6);
/** If there are more names than this, they are only counted. */
const MAX_NAMED = 6;
/** The higher limit for names that appear nowhere else in the output. */
const MAX_LISTED = 20;
/** The widest name column in a terminal of fewer than 100 columns. */
const NARROW_NAME = 16;

/** `columns`: Infinity disables line wrapping. `now`: epoch ms. */
export function doctorReport(diagnosis: Diagnosis, columns: number, now: number): string {
  const blocks: string[] = [];
  for (const group of groupedFindings(diagnosis.findings)) blocks.push(findingBlock(group, columns));
  const clusters = [...new Set(diagnosis.lines.map((line) => line.cluster))];
  for (const cluster of clusters) {
    const lines = diagnosis.lines.filter((line) => line.cluster === cluster);
    blocks.push(subjectBlock(cluster, lines, columns));
  }
  for (const cluster of clusters) {
    const those = diagnosis.consequences.filter((c) => c.cluster === cluster);
    const rows = predictionRows(those, now);
    if (cluster === null || rows.length === 0) continue;
    blocks.push(`What would happen in ${cluster}\n\n${predictionTable(rows, columns)}`);
    const unknown = unmeasured(those);
    if (unknown !== null) blocks.push(wrapText(unknown, columns, '').join('\n'));
  }
  blocks.push(...notVerifiedText(diagnosis.notVerified, columns), summaryLine(diagnosis));
  return blocks.join('\n\n');
}

export function summaryLine({ findings, blind, consequences }: Diagnosis): string {
  // Counts the blocks that the report shows, each of which may name several subjects.
  const count = (level: FindingLevel): number =>
    groupedFindings(findings.filter((f) => f.level === level)).length;
  const [fails, warns, notes] = [count('fail'), count('warn'), count('note')];
  const some = (n: number, what: string): string => `${n} ${what}${n === 1 ? '' : 's'}`;
  if (blind && consequences.length === 0)
    return 'No cluster is reachable with quorum, so no failover can be predicted.';
  return fails + warns === 0
    ? `No problems found (${some(notes, 'note')}).`
    : `${some(fails, 'failure')}, ${some(warns, 'warning')}, ${some(notes, 'note')}.`;
}

/** Groups findings of the same kind about several subjects. */
export function groupedFindings(findings: readonly DoctorFinding[]): DoctorFinding[][] {
  return [
    ...groupBy(
      findings,
      ({ level, id, cluster, kind }) => `${level} ${id} ${cluster ?? ''} ${kind}`,
    ).values(),
  ];
}

/** The word for subjects of the same kind. */
export function kindText(ones: readonly Subject[]): string {
  const [first] = ones;
  if (first?.kind === 'runner') return 'host';
  if (first?.kind !== 'container') return first?.kind ?? '';
  return ones.every(({ type }) => type === 'qemu') ? 'VM' : guestNoun(ones);
}

/** What the findings are about. If there are more than `maxNamed` subjects, they are only counted. */
export function aboutText(group: readonly Subject[], maxNamed = Infinity): string {
  const names = [...new Set(group.map(({ name }) => name))];
  if (group[0]?.kind === 'runner') return 'ProxWarden host';
  if (names[0] === group[0]?.kind) return names[0] ?? '';
  const kind = `${kindText(group)}${names.length > 1 ? 's' : ''}`;
  return names.length > maxNamed ? `${names.length} ${kind}` : `${kind} ${names.join(', ')}`;
}

/** The text about one kind of finding, with its fix. */
export function findingBlock(group: readonly DoctorFinding[], columns: number): string {
  const [first] = group;
  if (first === undefined) return '';
  const where = first.cluster === null || first.kind === 'cluster' ? '' : ` in ${first.cluster}`;
  const same = new Set(group.map((finding) => finding.fix)).size === 1;
  const names = [...new Set(group.map((finding) => finding.name))];
  const many = names.length > 1;
  const lines = [`${LABEL[first.level].padEnd(5)} ${first.id}: ${aboutText(group, MAX_NAMED)}${where}`];
  // If several findings have the same text, it is shown once.
  for (const alike of groupBy(group, ({ text, fix }) => JSON.stringify([text, same ? '' : fix])).values()) {
    const [finding = first] = alike;
    const isNamedAbove = !many || (alike.length === group.length && names.length <= MAX_NAMED);
    const who = isNamedAbove ? '' : `${listed(alike.map(({ name }) => name))}: `;
    lines.push(...wrapText(`${who}${finding.text}`, columns, INDENT));
    if (!same) lines.push(...advice(finding.fix, commandsFor(alike), columns));
  }
  if (same) lines.push(...advice(first.fix, commandsFor(group), columns));
  for (const trouble of first.troubles ?? []) lines.push(...wrapHanging(trouble, columns, INDENT));
  return lines.join('\n');
}

/** Each command once. If many differ only in a name, a pattern is shown. */
function commandsFor(group: readonly DoctorFinding[]): string[] {
  const all = [...new Set(group.flatMap(({ commands }) => commands))];
  const shapes = new Set(
    group.flatMap(({ name, commands }) =>
      commands.map((command) =>
        command.endsWith(` ${name}`) ? `${command.slice(0, -name.length)}NAME` : command,
      ),
    ),
  );
  return all.length > MAX_NAMED && shapes.size === 1 ? [...shapes] : all;
}

function advice(fix: string | null, commands: readonly string[], columns: number): string[] {
  return [
    ...(fix === null ? [] : wrapHanging(`→ ${fix}`, columns, INDENT)),
    ...commands.map((command) => `${INDENT}  $ ${command}`),
  ];
}

const ORDER: readonly SubjectKind[] = [
  'runner',
  'cluster',
  'credential',
  'endpoint',
  'canaries',
  'node',
  'storage',
  'container',
];

function subjectBlock(cluster: string | null, all: readonly SubjectLine[], columns: number): string {
  const lines = folded(all);
  const sorted = lines.toSorted(
    (a, b) =>
      ORDER.indexOf(a.kind) - ORDER.indexOf(b.kind) ||
      (a.kind === 'node' ? a.name.localeCompare(b.name, 'en', { numeric: true }) : 0),
  );
  // In a narrow terminal, a long name gets its own line, so that the summaries keep their width.
  const fitting = sorted
    .map(({ name }) => name.length)
    .filter((length) => columns >= 100 || length <= NARROW_NAME);
  const names = Math.min(Math.max(0, ...fitting), 32);
  const rows = sorted.flatMap((line) => {
    const head = `  ${LABEL[line.level].padEnd(5)} ${line.label.padEnd(10)}  ${line.name.padEnd(names)}  `;
    const hasOwnLine = columns < 100 && line.name.length > names;
    const indent = hasOwnLine ? head.length - line.name.length + names : head.length;
    const texts = wrapText(subjectText(line), Math.max(columns - indent, 24), '');
    const [text = '', ...more] = hasOwnLine ? ['', ...texts] : texts;
    // A word that is wider than its column, such as a path, moves left so that the terminal does not split it.
    const indented = (rest: string): string =>
      `${' '.repeat(Math.max(Math.min(indent, columns - rest.length), 2))}${rest}`;
    return [`${head}${text}`, ...more.map(indented)].map((row) => row.trimEnd());
  });
  return [cluster ?? 'ProxWarden host', ...rows].join('\n');
}

/** Collapses many guests with the same summary into one line. */
function folded(lines: readonly SubjectLine[]): (SubjectLine & { readonly label: string })[] {
  const groups = groupBy(lines, (line) =>
    line.kind === 'container' ? `${line.level} ${idsOf(line)}` : `${line.kind} ${line.name}`,
  );
  return [...groups.values()].flatMap((ones) => {
    const [first] = ones;
    if (first === undefined || ones.length <= MAX_NAMED)
      return ones.map((line) => ({ ...line, label: kindText([line]) }));
    const names = listed(
      ones.map(({ name }) => name),
      MAX_LISTED,
    );
    return {
      ...first,
      label: kindText(ones),
      name: `${ones.length} of them`,
      summary: `${names}; run \`proxwarden doctor NAME\` for details`,
    };
  });
}

/** The ids of the subject's findings, which are explained above, and its summary. */
function subjectText({ summary, findings }: SubjectLine): string {
  const ids = idsOf({ findings });
  return ids === '' ? summary : summary === '' ? ids : `${ids} (${summary})`;
}

/** Notes are listed only if there is nothing worse. */
function idsOf({ findings }: Pick<SubjectLine, 'findings'>): string {
  const problems = findings.filter((f) => f.level !== 'note');
  return [...new Set((problems.length > 0 ? problems : findings).map((f) => f.id))].join(', ');
}

/** The `--json` output. */
export function doctorJson(diagnosis: Diagnosis, now: number): unknown {
  return {
    at: now,
    counts: Object.fromEntries(
      (['fail', 'warn', 'note'] as const).map((level) => [
        level,
        diagnosis.findings.filter((f) => f.level === level).length,
      ]),
    ),
    findings: diagnosis.findings,
    notVerified: diagnosis.notVerified,
    subjects: diagnosis.lines.map(({ cluster, kind, name, level, summary }) => ({
      cluster,
      kind,
      name,
      level,
      summary,
    })),
    consequences: diagnosis.consequences.map((consequence) => ({
      cluster: consequence.cluster,
      event: consequence.event,
      node: consequence.node,
      container: consequence.container,
      outcome: consequence.outcome,
      restartedFirst: consequence.restarts,
      twoCopies: consequence.twoCopies,
      commands: consequence.commands,
      blockedBy:
        consequence.outcome === 'blocked' && consequence.stuck !== null
          ? { ...consequence.stuck, evidence: blockReason(consequence), flip: remedy(consequence) }
          : consequence.stuck,
      action: consequence.action,
      backMs: consequence.back?.ms ?? null,
      worstLossMs: consequence.worstLossMs ?? null,
      text:
        predictionRows(
          [
            consequence,
            ...diagnosis.consequences.filter(
              (c) => c.event === 'node-dies' && c.container === consequence.container && c !== consequence,
            ),
          ],
          now,
        )[0]?.text ?? '',
    })),
  };
}
