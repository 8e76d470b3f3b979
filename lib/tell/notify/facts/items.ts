/** Describes alerts and notices as `items`, so that programs need not read sentences. Pure. */

import { conditionOf } from '../../../model/conditions.ts';
import type { Claim, Item } from '../../../model/items.ts';
import type { OwnerStep } from '../../../model/owner-step.ts';
import type { Need } from '../../../model/state/need.ts';
import { remediesOf, subjectsOf } from '../../../model/steps/remedy.ts';
import { commandOf, stepsOf, type Advice, type Step } from '../../../util/advice.ts';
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

/** The advice belongs to the first claim. */
export function itemsOf(claims: readonly Claim[], next: Advice | undefined): Item[] {
  return claims.map((claim, index) => ({ ...claim, remedies: index === 0 ? remediesOf(next) : [] }));
}

/**
 * A step is identified by its commands, or without any by its `cause`, and by the nodes and other subjects that it is about. `failedNode`:
 * the one that is down.
 */
export function stepOf(
  next: Advice | undefined,
  cause: string,
  {
    subjects = [],
    failedNode,
  }: { readonly subjects?: readonly string[]; readonly failedNode?: string | undefined } = {},
): OwnerStep {
  const commands = stepsOf(next).flatMap((step) => ('byHand' in step ? [] : identityOf(step)));
  const places = new Set([failedNode ?? [], subjects, subjectsOf(next)].flat());
  return {
    cause,
    parts: [...(commands.length > 0 ? commands : [cause]), ...places].map((part) => redact(part)),
    ...(failedNode === undefined ? {} : { node: failedNode }),
    hasCommand: commands.length > 0,
  };
}

/** Only two options name what a command acts on. The values of the others, such as a tolerated loss, change with time. */
function identityOf(step: Step): string {
  const flags = Object.entries('flags' in step ? step.flags : {}).map(
    ([name, values]) => [name, name === 'node' || name === 'to' ? values : []] as const,
  );
  return `${commandOf({ ...step, flags: Object.fromEntries(flags) })}@${step.runOn?.nodes.join() ?? ''}`;
}
