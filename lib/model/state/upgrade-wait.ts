import * as z from 'zod';
import { Need } from './need.ts';

/** What an upgraded node remembers while it may not write the shared state. */
export const UpgradeWait = z.object({
  version: z.literal(1),
  /** Its last run. */
  at: z.number(),
  /** By node with an older release: since when each run has found it online. */
  onlineSince: z.record(z.string(), z.number()),
  /** The alert about the unfinished upgrade. */
  needs: z.record(z.string(), Need),
});
export type UpgradeWait = z.infer<typeof UpgradeWait>;
