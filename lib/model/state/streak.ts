/** The state in which counted runs find a container, for as long as it stays the same. */
import * as z from 'zod';

export const Streak = z.object({
  /**
   * healthy: the container answers. failing: it runs and fails. stopped: it is stopped. silent: its node is silent.
   */
  kind: z.enum(['healthy', 'failing', 'stopped', 'silent']),
  /** Epoch ms. */
  since: z.number(),
  /** When the container began to fail, if that was in a streak of another kind. */
  begunAt: z.number().optional(),
  /** For a container that answers again: a failover saw it answer before the first counted run did. */
  answeredAt: z.number().optional(),
});
export type Streak = z.infer<typeof Streak>;
