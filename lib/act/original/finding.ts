/** A problem with an older copy, and the way to solve it. */
import type { ActContext } from '../operation/context.ts';

export interface ReconcileFinding {
  readonly container: string;
  readonly text: string;
  /** Two copies run, or are about to. People have to hear of that, even if it is being solved. */
  readonly loud?: boolean;
  /** Solves the problem, and returns whether that has worked; null: a person has to. */
  readonly act: ((context: ActContext) => Promise<boolean>) | null;
  /** The problem is solved as soon as a node is back, so it is reported, but nobody is called. */
  readonly later?: true;
  /** Acting keeps a second copy from running (rule 1), so it happens whatever people's brakes say. */
  readonly neverTwo?: boolean | undefined;
}
