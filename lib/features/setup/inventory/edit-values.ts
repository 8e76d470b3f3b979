/** Sets a value in the text of an inventory file, and changes nothing else. Pure. */

import { isMap, isNode, isScalar, isSeq, parseAllDocuments, type YAMLMap } from 'yaml';

/**
 * `value`: YAML in flow style. Returns null if the path leads through an alias, or if the edit would remove a comment or
 * an anchor. `cluster` selects one of several documents.
 */
export function withValue(
  text: string,
  path: readonly string[],
  value: string,
  cluster?: string,
): string | null {
  const documents = parseAllDocuments(text);
  const own = documents.filter((each) => each.get('cluster') === cluster);
  const document = own.find((each) => each.hasIn(path.slice(0, 2))) ?? own[0] ?? documents[0];
  if (document === undefined) return null;
  const depth = path.findLastIndex((_, length) => length === 0 || document.hasIn(path.slice(0, length)));
  const map: unknown = depth === 0 ? document.contents : document.getIn(path.slice(0, depth), true);
  const [key, ...below] = path.slice(depth);
  if (!isMap(map) || key === undefined) return null;
  const entry = `${key}: ${below.reduceRight((inner, name) => `{ ${name}: ${inner} }`, value)}`;
  const pair = map.items.find((item) => isScalar(item.key) && item.key.value === key);
  // A new key would hide the one that a merge supplies.
  if (pair === undefined) return map.has('<<') ? null : withEntry(text, map, entry);
  const [from, to] = [isScalar(pair.key) ? pair.key.range?.[0] : undefined, endOf(text, pair.value)];
  if (from === undefined || to === undefined || /[#&]/.test(text.slice(from, to))) return null;
  return `${text.slice(0, from)}${entry}${text.slice(to)}`;
}

/** Appends `item` to a list, or to a single value, unless it is there. Returns null if the path has neither. */
export function withListItem(
  text: string,
  path: readonly string[],
  item: string,
  cluster: string,
): string | null {
  const list: unknown = parseAllDocuments(text)
    .find((each) => (each.get('cluster') ?? cluster) === cluster && each.hasIn(path))
    ?.getIn(path, true);
  const items = isSeq(list) ? list.items : [list];
  if (items.some((each) => isScalar(each) && each.value === item)) return text;
  const last = items.at(-1);
  const [from, to] = isScalar(last) ? (last.range ?? []) : [];
  if (from === undefined || to === undefined) return null;
  const written = /^[a-z][\w.:/-]*$/i.test(item) ? item : `'${item}'`;
  if (!isSeq(list)) return `${text.slice(0, from)}[ ${text.slice(from, to)}, ${written} ]${text.slice(to)}`;
  if (list.flow === true) return `${text.slice(0, to)}, ${written}${text.slice(to)}`;
  const indent = /^ */.exec(text.slice(text.lastIndexOf('\n', from) + 1))?.[0] ?? '';
  return withLineAfter(text, to, `${indent}- ${written}`);
}

function withLineAfter(text: string, position: number, line: string): string {
  const lineEnd = position + text.slice(position).search(/\r?\n|$/);
  return `${text.slice(0, lineEnd)}${text.includes('\r\n') ? '\r\n' : '\n'}${line}${text.slice(lineEnd)}`;
}

/** Adds the entry after a mapping's first one, which is usually the vmid. */
function withEntry(text: string, { items: [first], flow }: YAMLMap, entry: string): string | null {
  const [from, to] = [isScalar(first?.key) ? first.key.range?.[0] : undefined, endOf(text, first?.value)];
  if (from === undefined || to === undefined) return null;
  if (flow === true) return `${text.slice(0, to)}, ${entry}${text.slice(to)}`;
  const indent = ' '.repeat(from - text.lastIndexOf('\n', from) - 1);
  return withLineAfter(text, to, `${indent}${entry}`);
}

/** The range of a block collection includes its line break. */
function endOf(text: string, node: unknown): number | undefined {
  const end = isNode(node) ? node.range?.[1] : undefined;
  return end === undefined ? undefined : text.slice(0, end).trimEnd().length;
}
