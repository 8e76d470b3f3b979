/** Describes alerts and notices as `items`, so that programs need not read sentences. Pure. */

import { isDangerousCommand } from '../../../decide/remedies/dangerous-command.ts';
import { conditionOf } from '../../../model/conditions.ts';
import type { Claim, Item, PlainCommand } from '../../../model/items.ts';
import type { OwnerStep } from '../../../model/owner-step.ts';
import type { Remedy } from '../../../model/remedy.ts';
import type { Need } from '../../../model/state/need.ts';
import { redact } from '../../../util/redact.ts';

/** The alert's own condition, followed by the outages that it reports while it lasts. */
export function claimsOf(
  { key, parts = [], about }: { readonly key: string } & Pick<Need, 'parts' | 'about'>,
  state: Claim['state'],
): Claim[] {
  const { kind, item = key, name = '' } = conditionOf(key) ?? {};
  const subject = kind === 'space' ? name.slice(name.lastIndexOf(' ') + 1) : name;
  const own = { condition: item, subject: subject === '' ? null : subject, state };
  // The first part identifies the error.
  if (kind === 'run')
    return [own, ...parts.slice(1).map((part) => ({ condition: 'not-responding', subject: part, state }))];
  if (state !== 'present' || (kind !== 'sight' && kind !== 'container')) return [own];
  const titled = about?.kind === 'node-down' || about?.kind === 'node-shut-down' ? (about.name ?? []) : [];
  const outages = [...new Set([titled, parts].flat())].flatMap((part): Claim[] => {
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

/** The options whose values name what a command acts on. The others, such as a tolerated loss, change with time. */
const OPTION_VALUE = /(--(?!node |to )[\w-]+) [^-\s]\S*/g;

/**
 * A step is identified by its commands, or without any by its `cause`, and by the nodes and other subjects that it is about. `failedNode`:
 * the one that is down.
 */
export function stepOf(
  { next = '', remedies = [] }: Omit<Advised, 'text'>,
  cause: string,
  {
    subjects = [],
    failedNode,
  }: { readonly subjects?: readonly string[]; readonly failedNode?: string | undefined } = {},
): OwnerStep {
  const commands = commandsIn(next).map(
    ({ command, runOn = '' }) => `${command.replaceAll(OPTION_VALUE, '$1')}@${runOn}`,
  );
  const places = new Set([failedNode ?? [], subjects, remedies.map(({ subject }) => subject)].flat());
  return {
    cause,
    parts: [...(commands.length > 0 ? commands : [cause]), ...places].map((part) => redact(part)),
    ...(failedNode === undefined ? {} : { node: failedNode }),
    hasCommand: commands.length > 0,
  };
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
