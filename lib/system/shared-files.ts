/** The files that all nodes of a cluster share, and this node's copy of them. */

import { existsSync } from 'node:fs';

/** Contains the inventory and its secrets. Only root can read it. */
export const SHARED_CONFIG = '/etc/pve/priv/proxwarden';

export const ALL_NODES_DIRS = { inventory: `${SHARED_CONFIG}/inventory`, state: '/etc/pve/proxwarden' };

/** Has the layout of /etc/pve, which is empty while pmxcfs is stopped. */
export const LOCAL_COPY = '/var/lib/proxwarden/record/pve';

/** Where this node keeps its copy of a file in /etc/pve. Any other path is returned unchanged. */
export function localCopyOf(path: string): string {
  return path.replace(/^\/etc\/pve(?=\/)/, LOCAL_COPY);
}

export function isClusterFsRunning(): boolean {
  return existsSync('/etc/pve/.members');
}

/** The path from which to read a file: its own, or that of its local copy while pmxcfs is stopped. */
export function readablePath(path: string): string {
  const copy = localCopyOf(path);
  return copy === path || isClusterFsRunning() || !existsSync(copy) ? path : copy;
}
