/** Reads the cluster of which this host is a node. */

import { readMembers } from '../../../../state/directory/members.ts';
import { isClusterFsRunning } from '../../../../system/shared-files.ts';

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
  const { nodename, cluster, nodelist = {} } = readMembers();
  const members = Object.entries(nodelist).map(([name, { ip = null, online }]) => ({
    name,
    ip,
    isOnline: online === 1,
  }));
  return cluster === undefined ? null : { name: cluster.name, self: nodename, members };
}
