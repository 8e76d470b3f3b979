/** The kinds of conditions that raise an alert. The state stores each condition in `needs`, under `KIND SUBJECT`. */

export interface ConditionRule {
  /** Its `condition` in `items`. */
  readonly item: string;
  /** What follows the kind in the key. A node is written `cluster/node`, and a storage `cluster/storage on node`. */
  readonly subject: 'guest' | 'node' | 'guest-or-node' | 'cluster' | 'host' | 'storage' | 'finding' | null;
  /** `top`: among the required actions. `own-line`: `status` reads the condition itself, for a table or a note. */
  readonly inStatus: 'top' | 'own-line';
  /** What a poll must read to rule the condition out. While it cannot, the alert stays open as unknown. */
  readonly seenIn: 'state' | 'cluster' | 'node' | 'any-cluster' | 'network' | 'storage' | 'ha' | 'copies';
}

const RULES = {
  // Guests.
  container: { item: 'action-required', subject: 'guest', inStatus: 'top', seenIn: 'copies' },
  down: { item: 'guest-down', subject: 'guest', inStatus: 'top', seenIn: 'state' },
  again: { item: 'flapping', subject: 'guest', inStatus: 'top', seenIn: 'state' },
  duplicate: { item: 'duplicate-mac', subject: 'guest', inStatus: 'top', seenIn: 'copies' },
  slow: { item: 'slow', subject: 'guest', inStatus: 'own-line', seenIn: 'state' },
  'stopped-by-hand': { item: 'stopped-manually', subject: 'guest', inStatus: 'own-line', seenIn: 'state' },
  uncopied: { item: 'backup-not-copied', subject: 'guest', inStatus: 'top', seenIn: 'state' },
  unsaved: { item: 'no-backups', subject: 'guest', inStatus: 'top', seenIn: 'state' },
  jobs: { item: 'jobs', subject: 'guest', inStatus: 'own-line', seenIn: 'state' },

  // Nodes and clusters.
  sight: { item: 'monitoring-impaired', subject: null, inStatus: 'top', seenIn: 'state' },
  stalled: { item: 'no-statistics', subject: 'node', inStatus: 'top', seenIn: 'node' },
  split: { item: 'split', subject: 'cluster', inStatus: 'top', seenIn: 'cluster' },
  'boot order': { item: 'boot-order', subject: 'cluster', inStatus: 'top', seenIn: 'network' },
  'boot-hold': { item: 'boot-hold', subject: 'host', inStatus: 'top', seenIn: 'state' },
  replaced: { item: 'replaced', subject: 'cluster', inStatus: 'top', seenIn: 'cluster' },
  space: { item: 'low-space', subject: 'storage', inStatus: 'top', seenIn: 'storage' },
  ahead: { item: 'daily-check', subject: 'finding', inStatus: 'top', seenIn: 'state' },

  // Fences and watchdogs.
  off: { item: 'node-fenced', subject: 'node', inStatus: 'own-line', seenIn: 'state' },
  distrusted: { item: 'fence-distrusted', subject: 'node', inStatus: 'top', seenIn: 'state' },
  reset: { item: 'node-reset', subject: 'node', inStatus: 'top', seenIn: 'cluster' },
  unarmed: { item: 'unarmed', subject: 'node', inStatus: 'top', seenIn: 'cluster' },
  disarmed: { item: 'disarmed', subject: 'cluster', inStatus: 'top', seenIn: 'state' },
  'no-spare-vote': { item: 'no-spare-vote', subject: 'cluster', inStatus: 'top', seenIn: 'state' },
  'slow-polls': { item: 'slow-polls', subject: 'cluster', inStatus: 'top', seenIn: 'state' },

  // Pauses and maintenance.
  paused: { item: 'paused', subject: null, inStatus: 'own-line', seenIn: 'state' },
  maintenance: { item: 'maintenance', subject: 'guest-or-node', inStatus: 'own-line', seenIn: 'state' },
  'maintenance mode': { item: 'maintenance', subject: 'node', inStatus: 'own-line', seenIn: 'ha' },

  // ProxWarden itself.
  service: { item: 'service-stopped', subject: 'host', inStatus: 'top', seenIn: 'any-cluster' },
  upgrade: { item: 'upgrade-unfinished', subject: null, inStatus: 'top', seenIn: 'state' },
  run: { item: 'run-failed', subject: 'host', inStatus: 'top', seenIn: 'state' },
  sync: { item: 'sync', subject: 'host', inStatus: 'own-line', seenIn: 'state' },
  inventory: { item: 'inventory', subject: 'host', inStatus: 'own-line', seenIn: 'state' },
} as const satisfies Record<string, ConditionRule>;

export type ConditionKind = keyof typeof RULES;
export type ConditionKey = ConditionKind | `${ConditionKind} ${string}`;

export interface Condition extends ConditionRule {
  readonly kind: ConditionKind;
  readonly key: ConditionKey;
  /** The name of the subject; empty if there is none. */
  readonly name: string;
}

function isKind(words: string): words is ConditionKind {
  return Object.hasOwn(RULES, words);
}

export const CONDITION_KINDS: readonly ConditionKind[] = Object.keys(RULES).filter(isKind);

/** Splits a stored key. Null: its kind is unknown. */
export function conditionOf(key: string): Condition | null {
  const words = key.split(' ');
  // `maintenance mode` alone is the maintenance of a guest that is named `mode`.
  const kind = [words.length > 2 ? words.slice(0, 2).join(' ') : '', words[0] ?? ''].find(isKind);
  if (kind === undefined) return null;
  const rest = key.slice(kind.length + 1);
  // The key of an inventory's alert ends with a digest of the error.
  const name = kind === 'inventory' ? rest.replace(/ \S+$/, '') : rest;
  return { ...RULES[kind], kind, key: rest === '' ? kind : `${kind} ${rest}`, name };
}

export function kindOf(key: string): ConditionKind | undefined {
  return conditionOf(key)?.kind;
}
