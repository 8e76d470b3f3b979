/** Inserts and removes YAML in the style of its surroundings. `edit.ts` checks the results. Pure. */

import { isCollection, isNode, isPair, Lexer, stringify, type Pair, type YAMLMap, type YAMLSeq } from 'yaml';

const STYLE = { lineWidth: 0, singleQuote: true, aliasDuplicateObjects: false } as const;

/** A value on one line, quoted so that it is also valid between brackets. */
export function inline(value: unknown): string {
  return stringify([value], { ...STYLE, collectionStyle: 'flow' })
    .trim()
    .slice(1, -1)
    .trim();
}

/** Appends a top-level key, with the comment above it. */
export function withSection(text: string, root: YAMLMap, section: object, comment = ''): string {
  const lines = [
    ...(comment === '' ? [] : comment.split('\n').map((line) => `# ${line}`)),
    ...stringify(section, STYLE).trimEnd().split('\n'),
  ];
  const indent = indentAt(text, startOf(root));
  return [text.trimEnd(), '', ...lines.map((line) => indent + line), ''].join(lineBreakOf(text));
}

/** Inserts an entry or a list item, so that it has this index. A flow collection has no place for the comment. */
export function withMember(
  text: string,
  parent: YAMLMap | YAMLSeq,
  index: number,
  member: string,
  comment = '',
): string {
  const [start, previous] = [startOf(parent), parent.items[index - 1]];
  if (parent.items.length === 0) return spliced(text, start + 1, start + 1, ` ${member} `);
  if (parent.flow === true) {
    if (previous === undefined) return spliced(text, start + 1, start + 1, ` ${member},`);
    const end = endOf(text, previous);
    return spliced(text, end, end, `, ${member}`);
  }
  const line = `${isPair(parent.items[0]) ? '' : '- '}${member}${comment && ` # ${comment}`}`;
  const newLine = lineBreakOf(text) + indentAt(text, start);
  if (previous === undefined) return spliced(text, start, start, line + newLine);
  const end = lineEndAt(text, endOf(text, previous));
  return spliced(text, end, end, newLine + line);
}

/** Removes an entry or a list item. In a block, the comments on its lines go with it. */
export function withoutMember(text: string, parent: YAMLMap | YAMLSeq, index: number): string {
  const member = parent.items[index];
  const [from, to] = [startOf(member), endOf(text, member)];
  if (parent.flow === true) {
    const comma = /^\s*,( (?!#))?/.exec(text.slice(to))?.[0];
    if (comma !== undefined) return spliced(text, from, to + comma.length, '');
    return text.slice(0, from).replace(/, *$/, '') + text.slice(to);
  }
  const end = lineEndAt(text, to);
  if (parent.items.length === 1) return spliced(text, startOf(parent), end, isPair(member) ? '{}' : '  []');
  return text.slice(0, text.lastIndexOf('\n', from) + 1) + text.slice(end).replace(/^\r?\n/, '');
}

/** Removes one of the comment lines directly above an entry. */
export function withoutCommentAbove(text: string, member: unknown, comment: string): string {
  const end = text.lastIndexOf('\n', startOf(member)) + 1;
  const lines = text.slice(0, end).split(/(?<=\n)/);
  const lastOther = lines.findLastIndex((line) => !line.trim().startsWith('#'));
  return (
    lines.filter((line, index) => index <= lastOther || line.trim() !== `# ${comment}`).join('') +
    text.slice(end)
  );
}

/** Replaces a list item or the value of an entry. Null: that would remove a comment inside of it. */
export function withReplacement(
  text: string,
  member: unknown,
  value: string,
  comment?: string,
): string | null {
  const old = isPair(member) ? member.value : member;
  const movesUp = isPair(member) && !hasInlineValue(text, member);
  const [from, to] = [movesUp ? endOf(text, member.key) : startOf(old), endOf(text, member)];
  if ([...new Lexer().lex(text.slice(from, to))].some((token) => token.startsWith('#'))) return null;
  const rest =
    comment === undefined
      ? text.slice(to)
      : text.slice(to).replace(/^( +#.*)?(?=\r?\n|$)/, () => comment && ` # ${comment}`);
  return `${text.slice(0, from)}${movesUp ? ': ' : ''}${value}${rest}`;
}

function hasInlineValue(text: string, { value }: Pair): boolean {
  return isCollection(value) ? value.flow === true : startOf(value) < endOf(text, value);
}

function startOf(member: unknown): number {
  const node = isPair(member) ? member.key : member;
  return (isNode(node) ? node.range?.[0] : undefined) ?? 0;
}

/** The range of a block collection includes the comments and line breaks that follow it. */
function endOf(text: string, member: unknown): number {
  const node = isPair(member) ? (member.value ?? member.key) : member;
  if (isCollection(node) && node.flow !== true) return endOf(text, node.items.at(-1));
  return text.slice(0, isNode(node) ? node.range?.[1] : 0).trimEnd().length;
}

function spliced(text: string, from: number, to: number, inserted: string): string {
  return text.slice(0, from) + inserted + text.slice(to);
}

function lineEndAt(text: string, offset: number): number {
  return offset + text.slice(offset).search(/\r?\n|$/);
}

function indentAt(text: string, offset: number): string {
  return ' '.repeat(text.slice(text.lastIndexOf('\n', offset) + 1, offset).replace('\uFEFF', '').length);
}

function lineBreakOf(text: string): string {
  return text.includes('\r\n') ? '\r\n' : '\n';
}
