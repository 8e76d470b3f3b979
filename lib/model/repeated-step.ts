/** A failed step that later runs repeat (decide/brakes/failure-policy.ts), as a journal and the state store it. */

import * as z from 'zod';

export const RepeatedStep = z.object({
  step: z.enum(['stop', 'backup', 'start']),
  /** What the operator can do meanwhile; absent: the alert of a later poll or of the error state has the advice. */
  next: z.string().optional(),
});
export type RepeatedStep = z.infer<typeof RepeatedStep>;
