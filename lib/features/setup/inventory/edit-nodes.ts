/** Writes into the text of its inventory file where an observed container may go, in place of `mode: observe`. Pure. */
import { isMap, isPair, isScalar, parseDocument } from 'yaml';

/** The new text; null if the entry is none of that kind: it names nodes already, or is an alias. */
export function withTargetNodes(text: string, guest: string, nodes: readonly string[]): string | null {
  const document = parseDocument(text);
  const key = ['containers', 'guests'].find((section) => isMap(document.getIn([section, guest], true))) ?? '';
  const entry: unknown = document.getIn([key, guest], true);
  if (!isMap(entry) || entry.has('nodes')) return null;
  const mode = entry.items.find((p) => isPair(p) && isScalar(p.key) && p.key.value === 'mode');
  if (!isScalar(mode?.key) || !isScalar(mode.value) || mode.value.value !== 'observe') return null;
  const [from, to] = [mode.key.range?.[0], mode.value.range?.[1]];
  if (from === undefined || to === undefined) return null;
  return `${text.slice(0, from)}nodes: [ ${nodes.join(', ')} ]${text.slice(to)}`;
}
