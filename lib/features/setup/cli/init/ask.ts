/** Asks the yes-or-no questions of `init` that `--yes` must not answer with yes. */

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
