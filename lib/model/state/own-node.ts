/** What a node of a cluster knows about itself. Only its local record has this, never the shared state. */

import * as z from 'zod';

export const OwnNode = z.object({
  name: z.string(),
  /** The node's last quorum: its own boot time then, and the members. Absent: it has never run with quorum. */
  quorum: z.object({ bootedAt: z.number(), online: z.array(z.string()) }).optional(),
  /** The node's last poll according to the shared state. A shared state that lacks it has gone back in time. */
  polledAt: z.number().optional(),
  /** The last poll at which the node had no quorum. */
  lackedQuorumAt: z.number().optional(),
  /** While the node works from its record: the digest of the shared state at which that began. */
  forkedFrom: z.string().optional(),
  /** The journal of `pvecm expected 1`, which is written before that command is sent. */
  lowering: z.object({ at: z.number(), by: z.string() }).optional(),
});

/**
 * Why a node does not write the shared state. `boot-hold`: its peer has yet to repair the configs. `no-witness`: it has
 * booted without a majority of the nodes, and may have missed a failover. `upgrade`: it may not convert that state yet.
 */
export type Isolation = 'no-quorum' | 'no-cluster-fs' | 'boot-hold' | 'no-witness' | 'upgrade';
