/**
 * Classifies a file system as a location for the state directory. It is refused if it is known to lack a guarantee that
 * the state needs: a symlink is created atomically with its target, and by only one of several processes; a file is
 * replaced atomically, even while it is being read; and a reader sees all earlier writes.
 */

import { getOwn } from '../../util/lists.ts';
import type { Mount } from './mounts.ts';

export type FileSystemSupport =
  /** A local disk. */
  | { readonly kind: 'own' }
  /** Several ProxWarden hosts may share it. */
  | { readonly kind: 'shared' }
  /** Works, but the files are lost when the container is removed or at the next boot. */
  | { readonly kind: 'volatile' }
  /** An untested file system. */
  | { readonly kind: 'unknown' }
  /** pmxcfs, which has separate rules. */
  | { readonly kind: 'cluster' }
  | { readonly kind: 'refused'; readonly why: string };

const LOCAL = new Set(
  'ext2 ext3 ext4 xfs btrfs zfs f2fs bcachefs jfs reiserfs nilfs2 ubifs ecryptfs apfs hfs'.split(' '),
);
const SHARED = new Set(['nfs', 'nfs4', 'ceph', 'gfs2', 'ocfs2']);
const VOLATILE = new Set(['tmpfs', 'ramfs', 'overlay', 'aufs', 'rootfs']);

const NO_LINKS = 'no symbolic links or file ownership';
const WINDOWS = 'no atomic links, and open files cannot be replaced';
const CACHED = 'reads are cached, so one host may miss the writes of another';
const OBJECTS = 'exclusive file creation is not atomic';
const REFUSED: Readonly<Record<string, string>> = {
  vfat: NO_LINKS,
  msdos: NO_LINKS,
  exfat: NO_LINKS,
  cifs: WINDOWS,
  smb3: WINDOWS,
  smbfs: WINDOWS,
  vboxsf: WINDOWS,
  'fuse.sshfs': CACHED,
  'fuse.curlftpfs': CACHED,
  davfs: CACHED,
  'fuse.davfs': CACHED,
  'fuse.rclone': OBJECTS,
  'fuse.s3fs': OBJECTS,
  'fuse.goofys': OBJECTS,
  'fuse.gcsfuse': OBJECTS,
  'fuse.blobfuse2': OBJECTS,
  'fuse.mountpoint-s3': OBJECTS,
};

/** Classifies the mount of a state directory that is not on pmxcfs (null: mount unknown). Pure. */
export function fileSystemSupportOf(mount: Mount | null): FileSystemSupport {
  if (mount === null) return { kind: 'unknown' };
  const { type, options } = mount;
  const why = getOwn(REFUSED, type);
  if (why !== undefined) return { kind: 'refused', why };
  // On NFS the lock needs close-to-open consistency.
  if (/^nfs4?$/.test(type) && options.includes('nocto'))
    return { kind: 'refused', why: `mounted with nocto; ${CACHED}` };
  if (LOCAL.has(type)) return { kind: 'own' };
  if (SHARED.has(type)) return { kind: 'shared' };
  return { kind: VOLATILE.has(type) ? 'volatile' : 'unknown' };
}
