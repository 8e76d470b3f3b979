/** Adds `ha-watchdog` to a node's fences in the text of an inventory file, or removes it. Pure. */

import { isScalar, isSeq, parseDocument } from 'yaml';
import { withValue } from './edit-values.ts';

const DRIVER = 'ha-watchdog';

/** `drivers`: words to put before the node's other fences. Null: the list is an alias, or cannot be edited. */
export function withDrivers(text: string, node: string, drivers: readonly string[]): string | null {
  if (drivers.length === 0) return text;
  const path = ['nodes', node, 'fence'];
  const list: unknown = parseDocument(text).getIn(path, true);
  if (list === undefined || (isSeq(list) && list.items.length === 0))
    return withValue(text, path, `[ ${drivers.join(', ')} ]`);
  if (!isSeq(list) || list.range == null || list.anchor !== undefined) return null;
  const [start] = list.range;
  if (list.flow === true)
    return `${text.slice(0, start)}[ ${drivers.join(', ')}, ${text.slice(start + 1).replace(/^ /, '')}`;
  const lineBreak = /\r?\n *$/.exec(text.slice(0, start))?.[0] ?? '';
  return `${text.slice(0, start)}${drivers.map((driver) => `- ${driver}${lineBreak}`).join('')}${text.slice(start)}`;
}

/** Null: the list is an alias, or the edit would remove a comment. */
export function withoutWatchdog(text: string, node: string): string | null {
  const path = ['nodes', node, 'fence'];
  const list: unknown = parseDocument(text).getIn(path, true);
  if (!isSeq(list)) return null;
  const [from, to] = list.items.filter(isScalar).find(({ value }) => value === DRIVER)?.range ?? [];
  if (from === undefined) return text;
  if (list.items.length === 1) return withValue(text, path, '[ manual ]');
  return list.flow === true
    ? `${text.slice(0, from)}${text.slice(to).replace(/^\s*, ?/, '')}`
    : `${text.slice(0, from).replace(/\r?\n *- +$/, '')}${text.slice(to)}`;
}
