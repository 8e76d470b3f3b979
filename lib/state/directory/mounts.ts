/** Finds the file system of a folder, in the kernel's own list of mounts. */
import { readFileSync } from 'node:fs';
import { errnoOf } from '../durable.ts';

export interface Mount {
  /** Where it is mounted. */
  readonly point: string;
  /** The kernel's name for it: `ext4`, `nfs4`, `fuse`, `fuse.sshfs`. */
  readonly type: string;
  /** The options of the file system itself: `vers=4.2`, `nocto`. */
  readonly options: readonly string[];
}

/** The mounts of this process as text, one a line; empty where there is no /proc. */
export function readMounts(): string {
  try {
    return readFileSync('/proc/self/mountinfo', 'utf8');
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
    // Then nothing is known, and no folder is refused for that.
    return '';
  }
}

/** The mount that has an absolute path without symbolic links; null: the list does not say. Pure. */
export function mountOf(path: string, mounts: string): Mount | null {
  let found: Mount | null = null;
  for (const line of mounts.split('\n')) {
    // A line: 36 35 98:0 /root /mount\040point rw,noatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro
    const [before = '', after = ''] = line.split(' - ');
    const point = unescaped(before.split(' ')[4] ?? '');
    const [type = '', , options = ''] = after.split(' ');
    if (point === '' || type === '') continue;
    const holds = path === point || path.startsWith(point.endsWith('/') ? point : `${point}/`);
    // If there are two mounts at one place, the later one is visible.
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
