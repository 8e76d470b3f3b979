/** Writes `auto: true` for one guest into the text of its inventory file, and changes nothing else. Pure. */

import { isMap, isScalar, parseDocument, type YAMLMap } from 'yaml';

/** The new text; null if the entry already sets `auto`, or can't be edited this way (it is an alias). */
export function withAutoEnabled(text: string, guest: string): string | null {
  const document = parseDocument(text);
  const key = ['containers', 'guests'].find((section) => isMap(document.getIn([section, guest], true))) ?? '';
  const entry: unknown = document.getIn([key, guest], true);
  if (!isMap(entry) || entry.hasIn(['failover', 'auto'])) return null;
  const failover: unknown = entry.get('failover', true);
  if (failover !== undefined && !isMap(failover)) return null;
  const first = firstKeyOffset(failover ?? entry);
  if (first === null) return null;
  const insertion = failover === undefined ? 'failover: { auto: true }' : 'auto: true';
  const indent = ' '.repeat(first - (text.lastIndexOf('\n', first) + 1));
  const next = (failover ?? entry).flow === true ? ', ' : `${text.includes('\r\n') ? '\r\n' : '\n'}${indent}`;
  const changed = `${text.slice(0, first)}${insertion}${next}${text.slice(first)}`;
  return parseDocument(changed).getIn([key, guest, 'failover', 'auto']) === true ? changed : null;
}

/** Where the first key of a mapping begins; null: it has none. */
function firstKeyOffset(map: YAMLMap): number | null {
  const key = map.items[0]?.key;
  return isScalar(key) ? (key.range?.[0] ?? null) : null;
}
