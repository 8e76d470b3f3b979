/** Advice in a file. */

import * as z from 'zod';
import type { Advice } from '../../util/advice.ts';
import { HARMS } from '../../util/step.ts';

const Words = z.array(z.string()).readonly();

const Common = z.object({
  harm: z.enum(HARMS),
  subject: z.string().optional(),
  runOn: z.object({ nodes: Words, isShown: z.boolean() }).optional(),
  isUnconditional: z.literal(true).optional(),
  ifFailed: z.literal(true).optional(),
});

export const StoredStep = z.union([
  Common.extend({ action: z.string(), names: Words, flags: z.record(z.string(), Words) }),
  Common.extend({ line: z.string() }),
  Common.extend({ byHand: z.string() }),
]);

export const StoredAdvice: z.ZodType<Advice, Advice> = z.union([
  z.string(),
  z.object({ textAndSteps: z.array(z.union([z.string(), StoredStep])).readonly() }),
]);
