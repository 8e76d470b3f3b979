/** Writes the choices of `init --pair` into the text of an inventory file, and changes nothing else there. Pure. */
import { isMap, isScalar, parseAllDocuments } from 'yaml';

/** Appends `pair`. `restoresLastState`: the operator has confirmed that setting for both plugs. */
export function withPair(text: string, clusters: readonly string[], restoresLastState: boolean): string {
  return [
    text.trimEnd(),
    '',
    '# Automatic failover between the two nodes. Accepted risk: if a fenced node is powered on while ProxWarden',
    '# is down or cannot reach it, its old guests start while their copies are running (split-brain).',
    'pair:',
    `  nodes: [ ${clusters.map((name) => `'${name}'`).join(', ')} ]`,
    '  acceptRisk: unseen-power-on',
    `  plugsRestoreLastState: ${restoresLastState} # both plugs stay off after a power outage if they were off before`,
    '',
  ].join('\n');
}

/**
 * Adds `autostart: proxwarden` to the cluster's `defaults.failover`; null: there is no such mapping, or it has the key.
 */
export function withOwnAutostart(text: string, cluster: string): string | null {
  const document = parseAllDocuments(text).find((part) => part.get('cluster') === cluster);
  const failover: unknown = document?.getIn(['defaults', 'failover'], true);
  if (!isMap(failover) || failover.has('autostart')) return null;
  const key = failover.items[0]?.key;
  const first = isScalar(key) ? key.range?.[0] : undefined;
  if (first === undefined) return null;
  const indent = ' '.repeat(first - (text.lastIndexOf('\n', first) + 1));
  const next =
    failover.flow === true
      ? ', '
      : ` # onboot stays off, and only ProxWarden starts the guests after a boot\n${indent}`;
  return `${text.slice(0, first)}autostart: proxwarden${next}${text.slice(first)}`;
}
