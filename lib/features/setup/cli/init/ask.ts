/** Asks the yes-or-no questions of `init`. */

import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import type { InitContext } from './types.ts';

/** `onEnter`: the answer that the prompt suggests. With `--yes` or without a terminal, the answer is no. */
export async function askOrDecline(
  { asker, flags }: InitContext,
  question: string,
  onEnter: boolean,
): Promise<boolean> {
  return asker !== null && !flags.yes && askYesNo(asker, question, onEnter);
}

/** With `--yes` or without a terminal, the answer is `fallback`. */
export function askOrDefault(
  { asker, flags }: InitContext,
  question: string,
  fallback: boolean,
): Promise<boolean> {
  return asker === null || flags.yes ? Promise.resolve(fallback) : askYesNo(asker, question, fallback);
}
