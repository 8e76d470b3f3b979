/** Describes inventory changes as text and as a pull request comment. Pure. */

import type { InventoryChange } from '../../inventory/changes.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { groupBy } from '../../util/lists.ts';
import { counted, listed, plainText } from '../../util/text.ts';

/** How many settings of a change are shown; the rest is counted. */
const MAX_DETAILS = 12;
/** How many names are shown. A reviewer must see which guests a change affects. */
const MAX_NAMES = 50;
/** GitHub accepts 65,536 characters in a comment. */
const MAX_COMMENT_LENGTH = 60_000;
const PLURALS: Readonly<Record<string, string>> = { is: 'are', was: 'were', stays: 'stay' };

/** One line that counts the guests that lose, gain or change protection. */
export function changesSummary(changes: readonly InventoryChange[]): string {
  const count = (kind: InventoryChange['kind']): number =>
    changes.filter((change) => change.kind === kind).length;
  if (changes.length === 0) return 'no protection changes';
  const parts = [
    [count('loses'), 'lose protection', 'loses protection'],
    [count('gains'), 'gain protection', 'gains protection'],
    [count('changes'), 'have changed settings', 'has changed settings'],
  ] as const;
  const phrases = parts.flatMap(([n, many, singular]) =>
    n === 0 ? [] : [`${counted(n, 'guest')} ${n === 1 ? singular : many}`],
  );
  const others = count('everything');
  return [
    ...(phrases.length === 0 ? [] : [phrases.join(', ')]),
    ...(others === 0 ? [] : [counted(others, 'other change')]),
  ].join('; ');
}

/** A change shared by several guests, shown on one line. Lost protection comes first. */
interface ChangeGroup extends InventoryChange {
  readonly subjects: readonly string[];
  readonly isWeaker: boolean;
}

function groupChanges(changes: readonly InventoryChange[]): ChangeGroup[] {
  const groups = groupBy(changes, ({ kind, text, details, risks }) =>
    JSON.stringify([kind, text, details, risks]),
  );
  const all = [...groups.values()].flatMap((group): ChangeGroup[] => {
    const [first] = group;
    if (first === undefined) return [];
    const isWeaker = first.kind === 'loses' || (first.kind === 'changes' && first.risks.length > 0);
    return [{ ...first, subjects: group.map(({ subject }) => subject), isWeaker }];
  });
  return all.toSorted((a, b) => Number(b.isWeaker) - Number(a.isWeaker));
}

/** The heading: `dns and web were off, and will be monitored only`. */
function headOf({ subjects, text }: ChangeGroup, name: (text: string) => string): string {
  const plural = text.replaceAll(/\b(?:is|was|stays)\b/g, (verb) => PLURALS[verb] ?? verb);
  return `${listed(subjects.map(name), MAX_NAMES)} ${subjects.length > 1 ? plural : text}`;
}

/** The changes for a terminal. */
export function changesText(changes: readonly InventoryChange[]): string[] {
  return [
    changesSummary(changes),
    ...groupChanges(changes).flatMap((group) => [
      `${group.isWeaker ? 'warning: ' : ''}${headOf(group, (text) => text)}`,
      ...group.risks.map((risk) => `  REVIEW: ${risk}`),
      ...shown(group.details).map((detail) => `  ${detail}`),
    ]),
  ].map((line) => (line.startsWith('  ') ? `  ${plainText(line, 400)}` : plainText(line, 4_000)));
}

/** The changes for a pull request. No text of the inventory can become markup, a link or a mention. */
export function changesMarkdown(
  changes: readonly InventoryChange[],
  warnings: readonly string[] = [],
): string {
  const icon = { loses: '🔴', everything: '🔵', changes: '🟡', gains: '🟢' } as const;
  const lines = [
    '### Protection changes',
    '',
    `**${changesSummary(changes)}**`,
    ...warnings.flatMap((warning) => ['', `⚠️ ${code(warning)}`]),
    ...groupChanges(changes).flatMap((group) => [
      '',
      `${icon[group.kind]} ${headOf(group, code)}`,
      ...group.risks.map((risk) => `- ⚠️ ${code(risk)}`),
      ...(group.details.length === 0
        ? []
        : [
            '<details><summary>settings</summary>',
            '',
            ...shown(group.details).map((d) => `- ${code(d)}`),
            '',
            '</details>',
          ]),
    ]),
  ];
  const whole = `${lines.join('\n')}\n`;
  return whole.length <= MAX_COMMENT_LENGTH
    ? whole
    : `${lines.slice(0, 3).join('\n')}\n\nThe list is too long for a comment. Run ${textOf(proxwarden('validate', [], { against: [] }))} on both versions.\n`;
}

function shown(details: readonly string[]): string[] {
  return details.length <= MAX_DETAILS
    ? [...details]
    : [...details.slice(0, MAX_DETAILS), `and ${details.length - MAX_DETAILS} more`];
}

function code(text: string): string {
  return `\`${plainText(text, 400).replaceAll('`', "'")}\``;
}
