/**
 * Composes and renders advice. Only this file renders a step, and nothing reads one back from text, so that text from
 * outside never becomes a step. model/steps/ builds the steps. Pure.
 */

import type { Advice, Step } from './step.ts';
import { listed, shellWord } from './text.ts';

export type { Advice, Flags, Harm, Step } from './step.ts';

export type AdvicePart = Advice | Step | number;

export function partsOf(part: AdvicePart | null | undefined): readonly (string | Step)[] {
  if (typeof part !== 'object' || part === null) return [String(part ?? '')].filter(Boolean);
  return 'textAndSteps' in part ? part.textAndSteps : [part];
}

/** Whatever precedes a step may be its condition, so only one that opens the advice stays unconditional. */
function sequence(all: readonly AdvicePart[]): Advice {
  const parts: (string | Step)[] = [];
  for (const pieces of all.map(partsOf)) {
    const follows = parts.length > 0;
    for (const piece of pieces) {
      const last = parts.at(-1);
      if (typeof piece !== 'string')
        parts.push(
          follows && piece.isUnconditional === true ? { ...piece, isUnconditional: undefined } : piece,
        );
      else if (typeof last === 'string') parts[parts.length - 1] = last + piece;
      else parts.push(piece);
    }
  }
  return parts.every((part) => typeof part === 'string') ? parts.join('') : { textAndSteps: parts };
}

/** Null if any part is null, which stands for a step whose precondition is not met. The rest may be unsafe without it. */
export function joinAdvice(parts: readonly AdvicePart[], separator: string): Advice;
export function joinAdvice(parts: readonly (AdvicePart | null)[], separator: string): Advice | null;
export function joinAdvice(parts: readonly (AdvicePart | null)[], separator: string): Advice | null {
  const present = parts.filter((part) => part !== null);
  if (present.length < parts.length) return null;
  return sequence(present.flatMap((part, index) => (index === 0 ? [part] : [separator, part])));
}

/** A template tag that puts steps into a sentence, by the rule of `joinAdvice`. */
export function advice(texts: TemplateStringsArray, ...parts: readonly AdvicePart[]): Advice;
export function advice(texts: TemplateStringsArray, ...parts: readonly (AdvicePart | null)[]): Advice | null;
export function advice(texts: TemplateStringsArray, ...parts: readonly (AdvicePart | null)[]): Advice | null {
  return joinAdvice(
    texts.flatMap((text, index) => [text, ...parts.slice(index, index + 1)]),
    '',
  );
}

/** `a, b and c`. */
export function listedAdvice(parts: readonly AdvicePart[]): Advice {
  const groups = [joinAdvice(parts.slice(0, -1), ', '), ...parts.slice(-1)];
  return joinAdvice(parts.length < 2 ? parts : groups, ' and ');
}

/** The advice with other steps, or with other words. */
export function mapAdvice(
  given: Advice,
  change: { readonly step?: (step: Step) => Step; readonly words?: (words: string) => string },
): Advice {
  if (typeof given === 'string') return change.words?.(given) ?? given;
  return {
    textAndSteps: given.textAndSteps.map(
      (part) => (typeof part === 'string' ? change.words?.(part) : change.step?.(part)) ?? part,
    ),
  };
}

export function stepsOf(given: AdvicePart | null | undefined): Step[] {
  return partsOf(given).filter((part) => typeof part !== 'string');
}

/** The step as it is typed. */
export function commandOf(step: Step): string {
  if ('action' in step) return ['proxwarden', ...argumentsOf(step).map(shellWord)].join(' ');
  return 'line' in step ? step.line : step.byHand;
}

/** The words after `proxwarden`; none for another step. */
export function argumentsOf(step: Step): string[] {
  if (!('action' in step)) return [];
  const flags = Object.entries(step.flags).flatMap(([name, values]) => [`--${name}`, ...values]);
  return [...step.action.split(' '), ...step.names, ...flags];
}

export function textOf(given: AdvicePart): string;
export function textOf(given: AdvicePart | undefined): string | undefined;
export function textOf(given: AdvicePart | null): string | null;
export function textOf(given: AdvicePart | null | undefined): string | null | undefined;
export function textOf(given: AdvicePart | null | undefined): string | null | undefined {
  return given == null ? given : partsOf(given).map(render).join('');
}

function render(part: string | Step): string {
  if (typeof part === 'string') return part;
  if ('byHand' in part) return part.byHand;
  return `\`${commandOf(part)}\`${part.runOn?.isShown === true ? ` on ${listed(part.runOn.nodes)}` : ''}`;
}

/** Each advice once, in the order of its first appearance. */
export function distinctAdvice(all: readonly Advice[]): Advice[] {
  return all.filter((each, index) => all.findIndex((other) => textOf(other) === textOf(each)) === index);
}

/** What `joinAdvice` has joined with semicolons. */
export function clausesOf(given: Advice): Advice[] {
  const clauses: AdvicePart[][] = [[]];
  for (const part of partsOf(given)) {
    const [first = '', ...later] = typeof part === 'string' ? part.split('; ') : [part];
    clauses.at(-1)?.push(first);
    clauses.push(...later.map((words) => [words]));
  }
  return clauses.map((parts) => ({ textAndSteps: parts.flatMap(partsOf) }));
}

/** A reason and its step on one line of a terminal. */
export function withNext({
  text,
  next,
}: {
  readonly text: string;
  readonly next?: Advice | undefined;
}): string {
  return next === undefined ? text : `${text}${text.endsWith('.') ? ' →' : ';'} ${textOf(next)}`;
}

export function hasSteps(value: unknown): value is Exclude<Advice, string> {
  return typeof value === 'object' && value !== null && 'textAndSteps' in value;
}
