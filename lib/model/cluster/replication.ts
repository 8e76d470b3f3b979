/** Proxmox VE's storage replication: jobs that copy a guest's ZFS volumes to another node. */

import * as z from 'zod';
import type { ClusterView } from './observation.ts';

export interface ReplicationJob {
  /** `101-0`. */
  readonly id: string;
  readonly vmid: number;
  /** Null: the job does not name it yet. */
  readonly source: string | null;
  readonly target: string;
  /** Null: Proxmox VE's default. */
  readonly schedule: string | null;
  readonly enabled: boolean;
  /** The job has been deleted, and disappears with its next run. */
  readonly isBeingRemoved: boolean;
}

/** The result of a job's last successful run. Only the source node reports it. */
export const Replica = z.object({
  job: z.string(),
  vmid: z.number().int(),
  target: z.string(),
  /** The start of that run, epoch ms by the source's clock. */
  syncedAt: z.number(),
});
export type Replica = z.infer<typeof Replica>;

/** Whether guests of that node can have replicas: it is in a cluster, and has a ZFS storage. */
export function mayReplicate(view: Pick<ClusterView, 'standalone' | 'storages'>, node: string): boolean {
  return !view.standalone && view.storages.some((s) => s.node === node && s.type === 'zfspool');
}
