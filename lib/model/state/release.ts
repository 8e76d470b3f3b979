import * as z from 'zod';

/** What a node had installed at one of its polls. */
export const Release = z.object({
  polledAt: z.number(),
  version: z.string(),
  /** Whether its boot hold is the one that this version installs. */
  hasCurrentHold: z.boolean(),
});
export type Release = z.infer<typeof Release>;
