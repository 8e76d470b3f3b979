/** Finds the file system of a directory in the kernel's mount table. */

import { readFileSync } from 'node:fs';
import { errnoOf } from '../../util/errors.ts';

export interface Mount {
  readonly point: string;
  /** The kernel's name for it: `ext4`, `nfs4`, `fuse`, `fuse.sshfs`. */
  readonly type: string;
  /** The options of the file system itself: `vers=4.2`, `nocto`. */
  readonly options: readonly string[];
}

/** The mount table of this process, one mount per line; empty if there is no /proc. */
export function readMounts(): string {
  try {
    return readFileSync('/proc/self/mountinfo', 'utf8');
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
    // The file system is then unknown, which is no reason to refuse a directory.
    return '';
  }
}

/** The mount that contains `path` (absolute, without symbolic links); null if none is listed. Pure. */
export function mountOf(path: string, mounts: string): Mount | null {
  let found: Mount | null = null;
  for (const line of mounts.split('\n')) {
    // A line: 36 35 98:0 /root /mount\040point rw,noatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro
    const [before = '', after = ''] = line.split(' - ');
    const point = unescaped(before.split(' ')[4] ?? '');
    const [type = '', , options = ''] = after.split(' ');
    if (point === '' || type === '') continue;
    const holds = path === point || path.startsWith(point.endsWith('/') ? point : `${point}/`);
    // Of two mounts at the same mount point, the later one is visible.
    if (holds && point.length >= (found?.point.length ?? 0))
      found = { point, type, options: options.split(',') };
  }
  return found;
}

function unescaped(text: string): string {
  return text.replaceAll(/\\([0-7]{3})/g, (_, digits: string) =>
    String.fromCodePoint(Number.parseInt(digits, 8)),
  );
}
