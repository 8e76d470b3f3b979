/**
 * Directories and file systems for tests. They are in memory if possible, because every journal write is synced to
 * disk.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const SHM = '/dev/shm';

/** Creates a directory, which the caller removes. */
export function scratchFolder(prefix: string): string {
  return mkdtempSync(join(existsSync(SHM) ? SHM : tmpdir(), `proxwarden-${prefix}-`));
}

export interface OwnDisk {
  readonly dir: string;
  /** Remounts the file system with this option. */
  remount(how: 'ro' | 'rw'): void;
}

/** Mounts a small file system, mode 0700, until the test has ended. If that is impossible here, it returns the reason. */
export function mountTmpfs(t: { after(end: () => void): void }, options: string): OwnDisk | { why: string } {
  if (process.getuid?.() !== 0) return { why: 'only root can mount a file system' };
  const dir = scratchFolder('disk');
  // Unmounts it in any case, even if a process still has something open there.
  t.after(() => {
    spawnSync('umount', ['-l', dir]);
    rmSync(dir, { recursive: true, force: true });
  });
  const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', `mode=700,${options}`, 'proxwarden-test', dir]);
  if (mounted.status !== 0)
    return { why: `no tmpfs can be mounted here: ${mounted.stderr.toString().trim()}` };
  return { dir, remount: (how) => void spawnSync('mount', ['-o', `remount,${how}`, dir]) };
}
