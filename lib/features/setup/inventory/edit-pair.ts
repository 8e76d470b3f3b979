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

export function withMutualPair(text: string, clusters: readonly string[]): string {
  return [
    text.trimEnd(),
    '',
    '# ProxWarden runs on both nodes, and each protects the other. Keep this inventory the same on both.',
    `pair: { nodes: [ ${clusters.map((name) => `'${name}'`).join(', ')} ], mutual: true }`,
    '',
  ].join('\n');
}

/**
 * Adds `autostart: proxwarden` to the cluster's `defaults.failover`; null: there is no such mapping, or it has the key.
 */
export function withOwnAutostart(text: string, cluster: string): string | null {
  const document = parseAllDocuments(text).find((part) => part.get('cluster') === cluster);
  const comment = 'onboot stays off, and only ProxWarden starts the guests after a boot';
  return withKeys(
    text,
    document?.getIn(['defaults', 'failover'], true),
    { autostart: 'proxwarden' },
    comment,
  );
}

/** Lets Proxmox VE start the guest at boot; null: its entry is not a mapping, or has one of these keys. */
export function withKeptOnboot(text: string, guest: string): string | null {
  const entry = parseAllDocuments(text)
    .flatMap((part) => ['guests', 'containers'].map((section): unknown => part.getIn([section, guest], true)))
    .find(isMap);
  const comment = 'keeps onboot=1, and runs twice if its node boots after a failover';
  return entry?.has('failover') === true
    ? withKeys(text, entry.get('failover', true), { autostart: 'pve', returnRisk: 'accepted' }, comment)
    : withKeys(text, entry, { failover: '{ autostart: pve, returnRisk: accepted }' }, comment);
}

/** Inserts keys before the first one of a mapping in `text`. */
function withKeys(
  text: string,
  map: unknown,
  keys: Readonly<Record<string, string>>,
  comment: string,
): string | null {
  if (!isMap(map) || Object.keys(keys).some((key) => map.has(key))) return null;
  const key = map.items[0]?.key;
  const first = isScalar(key) ? key.range?.[0] : undefined;
  if (first === undefined) return null;
  const indent = ' '.repeat(first - (text.lastIndexOf('\n', first) + 1));
  const added = Object.entries(keys).map(([name, value], index) =>
    map.flow === true
      ? `${name}: ${value}, `
      : `${name}: ${value}${index === 0 ? ` # ${comment}` : ''}\n${indent}`,
  );
  return `${text.slice(0, first)}${added.join('')}${text.slice(first)}`;
}
