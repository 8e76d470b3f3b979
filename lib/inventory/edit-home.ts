/** Writes a guest's home node into the text of its inventory file, and changes nothing else. Pure. */

import { isMap, isPair, isScalar, parseDocument, type YAMLMap } from 'yaml';

/** The new text; null if this is impossible (the entry is an alias, or does not set a vmid itself). */
export function withHomeNode(text: string, guest: string, node: string): string | null {
  const document = parseDocument(text);
  const key = ['containers', 'guests'].find((section) => isMap(document.getIn([section, guest], true))) ?? '';
  const entry: unknown = document.getIn([key, guest], true);
  if (!isMap(entry)) return null;
  for (const word of [node, JSON.stringify(node)]) {
    const changed = setHome(text, entry, word);
    if (changed !== null && parseDocument(changed).getIn([key, guest, 'home']) === node) return changed;
  }
  return null;
}

function setHome(text: string, entry: YAMLMap, word: string): string | null {
  const existing = rangeOf(entry, 'home');
  if (existing !== null) return text.slice(0, existing.from) + word + text.slice(existing.to);
  const vmid = rangeOf(entry, 'vmid');
  if (vmid === null) return null;
  if (entry.flow === true) return `${text.slice(0, vmid.to)}, home: ${word}${text.slice(vmid.to)}`;
  const indent = ' '.repeat(vmid.key - (text.lastIndexOf('\n', vmid.key) + 1));
  const end = /\r?\n|$/.exec(text.slice(vmid.to));
  const at = vmid.to + (end?.index ?? 0);
  return `${text.slice(0, at)}${end?.[0] === '\r\n' ? '\r\n' : '\n'}${indent}home: ${word}${text.slice(at)}`;
}

/** The offset of the key, and the range of its value. */
function rangeOf(entry: YAMLMap, key: string): { key: number; from: number; to: number } | null {
  const pair = entry.items.find((p) => isPair(p) && isScalar(p.key) && p.key.value === key);
  if (pair === undefined || !isScalar(pair.key) || !isScalar(pair.value)) return null;
  const [name, value] = [pair.key.range, pair.value.range];
  return name == null || value == null ? null : { key: name[0], from: value[0], to: value[1] };
}
