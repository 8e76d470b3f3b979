import { closeSync, openSync, readSync } from 'node:fs';
import { StateError } from '../../util/errors.ts';

/** The mount point of pmxcfs, the file system that all nodes of a Proxmox VE cluster share. */
export const CLUSTER_FS = '/etc/pve';

export const NO_QUORUM_HINT = 'use a node that has quorum, or run `proxwarden status` for the next step';

/** `path`: absolute, without symbolic links. */
export function isOnClusterFs(path: string): boolean {
  return path === CLUSTER_FS || path.startsWith(`${CLUSTER_FS}/`);
}

const READS = 10;
const CHUNK_BYTES = 131_072;

/**
 * Reads a file on pmxcfs. pmxcfs resolves the path again for each chunk, so a file that is replaced during the read
 * would yield parts of both versions. The file is therefore read until two reads agree, and always to EOF, since the
 * kernel caches its size for a second. Throws StateError when the reads never agree, and file system errors.
 */
export function readFromCluster(path: string): Buffer {
  let before = readToEnd(path);
  for (let read = 1; read < READS; read += 1) {
    const again = readToEnd(path);
    if (again.equals(before)) return again;
    before = again;
  }
  throw new StateError(`cannot read ${path}: the file keeps changing; run the command again`);
}

function readToEnd(path: string): Buffer {
  const parts: Buffer[] = [];
  const file = openSync(path, 'r');
  try {
    for (;;) {
      const part = Buffer.allocUnsafe(CHUNK_BYTES);
      const bytes = readSync(file, part);
      if (bytes === 0) return Buffer.concat(parts);
      parts.push(part.subarray(0, bytes));
    }
  } finally {
    closeSync(file);
  }
}
