/** A failed step that later runs repeat (decide/brakes/failure-policy.ts), as a journal and the state store it. */

import * as z from 'zod';
import { StoredAdvice } from './steps/stored.ts';

export const RepeatedStep = z.object({
  step: z.enum(['stop', 'backup', 'start']),
  /** What the operator can do meanwhile; absent: the alert of a later poll or of the error state has the advice. */
  next: StoredAdvice.optional(),
});
export type RepeatedStep = z.infer<typeof RepeatedStep>;
