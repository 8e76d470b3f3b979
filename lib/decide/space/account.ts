/** The account of a storage: what is free, what restores have claimed, and what each kind of write must leave. Pure. */

import type { StorageView } from '../../model/cluster/storage.ts';

const GIB = 1024 ** 3;
/** What a backup may still write between the last read and its stop: four seconds at 500 MB/s. */
export const STOP_MARGIN = 2 * GIB;
/** A failback may take this share of the free space, however little that is. */
const FAILBACK_SHARE = 0.1;
/** The storage types that can share their free space with a directory. */
const FILE_SYSTEMS = ['dir', 'btrfs', 'zfspool'];

type Usage = Pick<StorageView, 'type' | 'total' | 'used'>;

/** All sizes are bytes. */
export interface Account {
  readonly type: StorageView['type'];
  readonly total: number;
  readonly free: number;
  /** What restores have yet to write there (claims.ts). */
  readonly claimed: number;
}

/** By purpose of a write: the free space that it must leave. */
const FLOORS = {
  restore: guestReserve,
  /** A restore that leaves the storage no fuller than it was. */
  replacement: () => 0,
  /** The size of an archive that is copied is known, so it needs no margin. */
  copy: archiveReserve,
  backup: (account) => archiveReserve(account) + STOP_MARGIN,
  /** A failback relieves its source node, so it may use half of the reserve. On ext4, the other half is root's. */
  failback(account) {
    const floor = Math.min(
      archiveReserve(account) / 2 + STOP_MARGIN,
      Math.ceil(account.free * (1 - FAILBACK_SHARE)),
    );
    return account.type === 'lvmthin' ? Math.max(floor, STOP_MARGIN) : floor;
  },
  /** A storage that is no disk of a node harms nothing when it is full. */
  'remote-backup': () => 0,
} satisfies Record<string, (account: Account) => number>;

export type Purpose = keyof typeof FLOORS;
/** The purposes that write an archive to a node's own disk. */
export type Writer = Extract<Purpose, 'copy' | 'backup' | 'failback'>;

/** Null: the storage is not listed, or its size is unknown. */
export function accountOf(storage: Usage & { total: number; used: number }, claimed?: number): Account;
export function accountOf(storage: Usage | undefined, claimed?: number): Account | null;
export function accountOf(storage: Usage | undefined, claimed = 0): Account | null {
  const { type, total = null, used = null } = storage ?? {};
  return total === null || used === null ? null : { type, total, free: Math.max(total - used, 0), claimed };
}

export function floorFor(account: Account, purpose: Purpose): number {
  return FLOORS[purpose](account);
}

/** What a write may take; negative: that much is missing already. */
export function spareFor(account: Account, purpose: Purpose): number {
  return account.free - account.claimed - floorFor(account, purpose);
}

/**
 * The free space at which a running restore is stopped. Its page cache is still written afterwards. A replacement may have
 * been admitted within the reserve.
 */
export function stopLevel(account: Account, usedAtAdmission = 0): number {
  return (Math.min(guestReserve(account), Math.max(account.total - usedAtAdmission, 0)) * 2) / 3;
}

/** For file system overhead, and for the writes of guests. Plain LVM shares nothing, so a full one harms no guest. */
function guestReserve({ type, total }: Account): number {
  return type === 'lvm' ? 0 : Math.min(3 * GIB, total / 10);
}

/**
 * A full system disk makes writes to /etc/pve hang, even after space has been freed. A thin pool takes archives only
 * through a volume, and keeps the reserve of its guests.
 */
function archiveReserve(account: Account): number {
  return Math.ceil(
    account.type === 'lvmthin' ? guestReserve(account) : Math.max(account.total * 0.1, 5 * GIB),
  );
}

/** The free space of each of these storages whose size is known. */
export function freeSpaces(storages: readonly Usage[]): number[] {
  return storages.flatMap((storage) => accountOf(storage)?.free ?? []);
}

/** The free space by which storages are ranked. One of unknown size comes last. */
export function freeBytes(storage: Usage): number {
  return accountOf(storage)?.free ?? 0;
}

/**
 * Whether two storages of a node take their space from the same disk. Proxmox VE does not report that. Directories on
 * one file system have the same size, and the datasets of a ZFS pool the same free space.
 */
export function sharesSpace(a: StorageView, b: StorageView | undefined): boolean {
  if (b === undefined || ![a, b].every(({ type, shared }) => !shared && FILE_SYSTEMS.includes(type ?? 'dir')))
    return false;
  return a.total === b.total || Math.abs(freeBytes(a) - freeBytes(b)) <= freeBytes(a) / 100;
}
