/** Describes alerts and notices as `items`, so that programs need not read sentences. Pure. */

import { isDangerousCommand } from '../../decide/remedies/dangerous-command.ts';
import type { Claim, Item, PlainCommand } from '../../model/items.ts';
import type { Remedy } from '../../model/remedy.ts';
import { getOwn } from '../../util/lists.ts';

/** By the first word of an alert's key. Any other word is the condition's name already. */
const CONDITIONS: Readonly<Record<string, string>> = {
  container: 'action-required',
  down: 'guest-down',
  again: 'flapping',
  'stopped-by-hand': 'stopped-manually',
  sight: 'monitoring-impaired',
  ahead: 'daily-check',
  boot: 'boot-order',
  off: 'node-fenced',
  reset: 'node-reset',
  distrusted: 'fence-distrusted',
  space: 'low-space',
  service: 'service-stopped',
  run: 'run-failed',
};

/** The alert's own condition, followed by the outages that it reports while it lasts. */
export function claimsOf(
  { key, parts = [] }: { readonly key: string; readonly parts?: readonly string[] | undefined },
  state: Claim['state'],
): Claim[] {
  const [kind = '', ...rest] = key.split(' ');
  const subject = kind === 'ahead' ? rest.join(' ') : rest.at(kind === 'inventory' ? 0 : -1);
  const own = { condition: getOwn(CONDITIONS, kind) ?? kind, subject: subject ?? null, state };
  // The first part identifies the error.
  if (kind === 'run')
    return [own, ...parts.slice(1).map((name) => ({ condition: 'not-responding', subject: name, state }))];
  if (state !== 'present' || (kind !== 'sight' && kind !== 'container')) return [own];
  const outages = parts.flatMap((part): Claim[] => {
    if (/^[\w.-]+\/[\w-]+$/.test(part)) return [{ condition: 'node-down', subject: part, state }];
    return kind === 'sight' ? [{ condition: 'guest-down', subject: part, state: 'unknown' }] : [];
  });
  return [own, ...outages];
}

interface Advised {
  readonly text: string;
  readonly next?: string | undefined;
  readonly remedies?: readonly Remedy[] | undefined;
}

/** The advice belongs to the first claim. */
export function itemsOf(claims: readonly Claim[], { text, next = '', remedies = [] }: Advised): Item[] {
  const plain = commandsIn(`${text} ${next}`).filter(
    ({ command }) => !isDangerousCommand(command) && !remedies.some((remedy) => remedy.command === command),
  );
  return claims.map((claim, index) => ({ ...claim, remedies: index === 0 ? [...remedies, ...plain] : [] }));
}

/** Messages put commands in backticks, as they do with single words and YAML. */
export function commandsIn(text: string): PlainCommand[] {
  return [
    ...text.matchAll(
      /`([^`]+)`(?: on (?!(?:the|that|this|its?|an?|any|each|both|one|all|another)\b(?!-))([\w-]+))?/g,
    ),
  ].flatMap(([, command = '', runOn]) =>
    /^[a-z][\w-]* /.test(command) ? { kind: 'run', command, ...(runOn === undefined ? {} : { runOn }) } : [],
  );
}
