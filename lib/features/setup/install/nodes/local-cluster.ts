/** Reads the cluster of which this host is a node. */

import * as z from 'zod';
import { readText } from '../../../../state/durable.ts';
import { isClusterFsRunning } from '../../../../system/shared-files.ts';

const Members = z.object({
  nodename: z.string(),
  cluster: z.object({ name: z.string().optional() }).optional(),
  nodelist: z.record(z.string(), z.object({ online: z.number(), ip: z.string().optional() })).optional(),
});

export interface Member {
  readonly name: string;
  /** null: pmxcfs has not seen the node since it started. */
  readonly ip: string | null;
  readonly isOnline: boolean;
}

export interface LocalCluster {
  readonly name: string | undefined;
  readonly self: string;
  readonly members: readonly Member[];
}

/** null: this host is no node of a cluster, or pmxcfs is stopped. */
export function localCluster(): LocalCluster | null {
  if (!isClusterFsRunning()) return null;
  const { nodename, cluster, nodelist = {} } = Members.parse(JSON.parse(readText('/etc/pve/.members') ?? ''));
  const members = Object.entries(nodelist).map(([name, { ip = null, online }]) => ({
    name,
    ip,
    isOnline: online === 1,
  }));
  return cluster === undefined ? null : { name: cluster.name, self: nodename, members };
}
