/** Edits the text of an inventory file for an installation on all nodes. Pure. */

import { parseDocument, visit } from 'yaml';
import { withListItem, withValue } from './edit-values.ts';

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
  cluster: string,
  { endpoints, fingerprints, nodes }: ClusterAdditions,
): string | null {
  const pins = ['api', 'tls', 'fingerprint'];
  let edited: string | null = withLocalShell(text);
  for (const url of endpoints) edited &&= withListItem(edited, ['api', 'endpoints'], url, cluster);
  for (const pin of fingerprints)
    edited &&= parseDocument(edited).hasIn(pins)
      ? withListItem(edited, pins, pin, cluster)
      : withValue(edited, pins, `'${pin}'`, cluster);
  for (const node of nodes) edited &&= withValue(edited, ['nodes', node], '{ fence: [ manual ] }', cluster);
  return edited;
}

function withLocalShell(text: string): string {
  const document = parseDocument(text);
  if (document.get('shell') === 'local') return text;
  if (!document.has('shell'))
    return `${text.trimEnd()}\n\n# ProxWarden runs as root on every node.\nshell: local\n`;
  // Unlike `withValue`, this also replaces a block that has comments.
  document.set('shell', 'local');
  return document.toString({ lineWidth: 0 });
}
