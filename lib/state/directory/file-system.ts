/**
 * Judges a file system as the place of a state folder. It is refused if it is known to lack something that the state needs: a
 * link is made with its target in one step, by only one of several processes; a file is replaced in one step, also while it is
 * read; and a reader sees everything that was written before.
 */
import type { Mount } from './mounts.ts';
import { getOwn } from '../../util/lists.ts';

export type FileSystemSupport =
  /** A disk of this machine. */
  | { readonly kind: 'own' }
  /** Runners on several machines may share it. */
  | { readonly kind: 'shared' }
  /** All is well until the files disappear, with the container or at the next boot. */
  | { readonly kind: 'volatile' }
  /** Nobody has tried this file system. */
  | { readonly kind: 'unknown' }
  /** pmxcfs, which has rules of its own. */
  | { readonly kind: 'cluster' }
  | { readonly kind: 'refused'; readonly why: string };

const LOCAL = new Set(
  'ext2 ext3 ext4 xfs btrfs zfs f2fs bcachefs jfs reiserfs nilfs2 ubifs ecryptfs apfs hfs'.split(' '),
);
const SHARED = new Set(['nfs', 'nfs4', 'ceph', 'gfs2', 'ocfs2']);
const VOLATILE = new Set(['tmpfs', 'ramfs', 'overlay', 'aufs', 'rootfs']);

const NO_LINKS = 'it has no symbolic links and no owners of files';
const WINDOWS = 'it makes no link in one step, and replaces no file that is being read';
const CACHED = 'it answers from its own cache, so that a runner would not see what another has written';
const OBJECTS = 'two that make the same file there at the same time both succeed';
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

/** Judges the mount of a state folder (null: not known), which is not pmxcfs. Pure. */
export function fileSystemSupportOf(mount: Mount | null): FileSystemSupport {
  if (mount === null) return { kind: 'unknown' };
  const { type, options } = mount;
  const why = getOwn(REFUSED, type);
  if (why !== undefined) return { kind: 'refused', why };
  // The lock needs close-to-open consistency there.
  if (/^nfs4?$/.test(type) && options.includes('nocto'))
    return { kind: 'refused', why: `it is mounted with nocto: ${CACHED}` };
  if (LOCAL.has(type)) return { kind: 'own' };
  if (SHARED.has(type)) return { kind: 'shared' };
  return { kind: VOLATILE.has(type) ? 'volatile' : 'unknown' };
}
