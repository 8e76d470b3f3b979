/** Removes several things one by one, in one journalled operation. If one removal fails, the others go on. */
import { messageOf, rethrowUnlessStepFailed } from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import type { ActContext } from './context.ts';
import { beginByHand, endByHand } from './interrupted.ts';
import { runStep, type Step } from './steps.ts';

export interface Removals {
  readonly kind: 'cleanup' | 'prune';
  readonly reason: string;
  /** The whole operation in a few words, for people. */
  readonly what: string;
  readonly verb: 'delete' | 'remove';
  /** A step that has to come before all removals. */
  readonly first?: Step;
  /** The removals in their order. */
  readonly each: readonly { readonly name: string; readonly run: Step['run'] }[];
}

export interface Removed {
  /** Names, in the order of their removal. */
  readonly removed: readonly string[];
  /** Sentences, one for each that could not be removed. */
  readonly failures: readonly string[];
}

/** Throws errors that keep the operation from beginning at all, and those that only end this process's part (outcome.ts). */
export async function removeOneByOne(
  context: ActContext,
  container: Container,
  { kind, reason, what, verb, first, each }: Removals,
): Promise<Removed> {
  const removed: string[] = [];
  const failures: string[] = [];
  const steps = [...(first === undefined ? [] : [first.name]), ...each.map(({ name }) => `${verb} ${name}`)];
  const own = beginByHand(context, container, { kind, reason, action: null }, { what, steps });
  const said = (): string => [`${removed.length} of ${each.length} ${verb}d`, ...failures].join('; ');
  try {
    if (first !== undefined) await runStep(own, first);
    for (const { name, run } of each)
      try {
        await runStep(own, { name: `${verb} ${name}`, run });
        removed.push(name);
      } catch (error) {
        rethrowUnlessStepFailed(error, context.signal);
        failures.push(`${name}: ${messageOf(error)}`);
      }
  } catch (error) {
    if (context.signal?.aborted === true) endByHand(own, 'cancelled', said());
    throw error;
  }
  endByHand(own, failures.length > 0 ? 'failed' : 'done', said());
  return { removed, failures };
}
