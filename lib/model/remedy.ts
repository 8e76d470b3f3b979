/** Advice that does harm if it is wrong, as data beside its text. Only decide/remedies/ words it. */

import * as z from 'zod';
import { ProxwardenError } from '../util/errors.ts';

export const Remedy = z.object({
  kind: z.enum(['power-off', 'confirm-off', 'fail-over', 'lower-votes', 'accept-risk', 'disarm']),
  /** A node (`cluster/node`). For `accept-risk` a guest, for `disarm` a cluster. */
  subject: z.string(),
  /** Absent: a manual step, such as pulling a power cord. */
  command: z.string().optional(),
  /** The node on which to run the command; absent: any ProxWarden host. */
  runOn: z.string().optional(),
  /** The step applies only if the operator finds that the node has failed. */
  ifFailed: z.literal(true).optional(),
});
export type Remedy = z.infer<typeof Remedy>;

/** No decision reads these, so an unknown kind must not make the file unreadable. */
export const StoredRemedies = z.array(Remedy).optional().catch(undefined);

export interface Advice {
  readonly text: string;
  /** The dangerous steps in `text`, in order. */
  readonly remedies: readonly Remedy[];
}

/** Harmless text, advice with remedies, or null for a remedy whose precondition is not met. */
export type AdvicePart = string | Advice | null;

/** Null if any part is null, since the remaining steps may be unsafe without it. */
export function joinAdvice(parts: readonly AdvicePart[], separator: string): Advice | null {
  const present = parts.filter((part) => part !== null);
  if (present.length < parts.length) return null;
  const all = present.map((part) => (typeof part === 'string' ? { text: part, remedies: [] } : part));
  return {
    text: all.map(({ text }) => text).join(separator),
    remedies: all.flatMap(({ remedies }) => remedies),
  };
}

/** A template tag that puts remedies into a sentence, by the rule of `joinAdvice`. */
export function advice(texts: TemplateStringsArray, ...parts: readonly AdvicePart[]): Advice | null {
  return joinAdvice(
    texts.flatMap((text, index) => [text, ...parts.slice(index, index + 1)]),
    '',
  );
}

export function hintOf(error: unknown): Advice | null {
  return error instanceof ProxwardenError && error.hint !== undefined
    ? { text: error.hint, remedies: z.array(Remedy).parse(error.remedies) }
    : null;
}

/** The fields of an alert that contain its advice. */
export function nextStep(part: AdvicePart): { readonly next?: string; readonly remedies?: Remedy[] } {
  const step = advice`${part}`;
  if (step === null) return {};
  return { next: step.text, ...(step.remedies.length === 0 ? {} : { remedies: [...step.remedies] }) };
}
