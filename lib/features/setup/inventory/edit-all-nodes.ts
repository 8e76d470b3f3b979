/** Edits the text of an inventory file for an installation on all nodes. Pure. */

import { isMap, isScalar, isSeq, parseDocument, visit, type Document } from 'yaml';

/** Replaces each text value for which `replacement` has another. */
export function withReplacedValues(text: string, replacement: (value: string) => string | undefined): string {
  let [result, end] = ['', 0];
  visit(parseDocument(text), {
    Scalar(key, { value, range }) {
      const next = key !== 'key' && typeof value === 'string' ? replacement(value) : undefined;
      if (next === undefined || range == null) return;
      result += text.slice(end, range[0]) + next;
      [, end] = range;
    },
  });
  return result + text.slice(end);
}

export interface ClusterAdditions {
  readonly endpoints: readonly string[];
  readonly fingerprints: readonly string[];
  /** Nodes that get the fence `manual`. */
  readonly nodes: readonly string[];
}

/** Also sets `shell: local`. null: one of these entries is an alias. */
export function withClusterNodes(
  text: string,
  { endpoints, fingerprints, nodes }: ClusterAdditions,
): string | null {
  const document: Document = parseDocument(text);
  const before = JSON.stringify(document);
  if (!append(document, ['api', 'endpoints'], endpoints)) return null;
  if (!append(document, ['api', 'tls', 'fingerprint'], fingerprints)) return null;
  if (nodes.length > 0 && !isMap(document.get('nodes'))) return null;
  for (const node of nodes)
    document.setIn(['nodes', node], document.createNode({ fence: ['manual'] }, { flow: true }));
  if (document.has('shell')) document.set('shell', 'local');
  const edited = JSON.stringify(document) === before ? text : document.toString({ lineWidth: 0 });
  return document.has('shell')
    ? edited
    : `${edited.trimEnd()}\n\n# ProxWarden runs as root on every node.\nshell: local\n`;
}

function append(document: Document, path: readonly string[], values: readonly string[]): boolean {
  if (values.length === 0) return true;
  if (!isMap(document.getIn(path.slice(0, -1)))) return false;
  const list = document.getIn(path, true);
  if (isSeq(list)) list.items.push(...values.map((value) => document.createNode(value)));
  else if (list === undefined || isScalar(list))
    document.setIn(path, document.createNode([list ?? [], values].flat()));
  else return false;
  return true;
}
