/** Storages, and the backups on them. */

import * as z from 'zod';
import type { Immutable } from '../../util/immutable.ts';
import { Lineage } from '../copies/lineage.ts';
import { ArchivedConfig } from './guest-config.ts';
import { GuestKind } from './guest-kind.ts';

export const StorageView = z.object({
  storage: z.string(),
  node: z.string(),
  active: z.boolean(),
  shared: z.boolean(),
  content: z.array(z.string()),
  total: z.number().nullable(),
  used: z.number().nullable(),
  /** dir, nfs, lvmthin, pbs …; null or undefined: not reported. */
  type: z.string().nullish(),
  /**
   * A ZFS storage without `sparse` reserves the whole size of a VM's disk. Absent: it does not, or that was not read.
   */
  reservesVmDisks: z.literal(true).optional(),
  /** `cluster/node` that is, or runs, the storage's server. Read only for guests with several backup storages. */
  host: z.string().optional(),
  /** The node timed out on activating the storage, which the cluster's list may still show as active. */
  isHung: z.literal(true).optional(),
  /** The node has activated the storage, which the cluster's list still shows as inactive. */
  hasReturned: z.literal(true).optional(),
  /** Neither the cluster's list nor the node reports its size, so a restore could fill it unnoticed. */
  isUnmeasurable: z.literal(true).optional(),
});
export type StorageView = Immutable<z.infer<typeof StorageView>>;

/** A storage's current size and use in bytes, as its node measures them. */
export interface StorageStatus {
  readonly type: string;
  readonly total: number;
  readonly used: number;
}

export const BackupView = z.object({
  cluster: z.string(),
  storage: z.string(),
  volid: z.string(),
  vmid: z.number().int(),
  type: GuestKind.optional(),
  /** When the backup was started, epoch ms by the clocks of the cluster. */
  at: z.number(),
  /**
   * The difference between this host's clock and those of the nodes (decide/backups/clocks.ts); absent: the clocks
   * agree, or the nodes were not queried.
   */
  clock: z.object({ aheadMs: z.number(), isSure: z.boolean() }).optional(),
  size: z.number(),
  /** The size of a container's archive before compression (decide/placement/unpacked-size.ts); absent: unknown. */
  unpackedBytes: z.number().optional(),
  notes: z.string(),
  protected: z.boolean(),
  /** PBS verification: `ok`, `failed`, or null when there is none. */
  verification: z.string().nullable(),
  /**
   * PBS: the fingerprint of the key that the backup is encrypted with, or `1` when that isn't known; null: not
   * encrypted.
   */
  encrypted: z.string().nullable().default(null),
  /**
   * Why the backup counts as unfinished (it is being written, or its writer failed); null: it is listed as complete.
   */
  unfinished: z.string().nullable().default(null),
  /** Where restores of this backup abort; null: it is not known to be damaged. */
  damaged: z.string().nullable().default(null),
  /** The config inside the backup (`extractconfig`); null: not read. */
  archived: z
    .object({
      macs: z.array(z.string()),
      hostname: z.string(),
      onboot: z.boolean(),
      lineage: Lineage.nullable(),
      description: z.string(),
      tags: z.array(z.string()),
      bridges: z.array(z.string()),
      ips: z.array(z.string()),
      config: ArchivedConfig,
    })
    .nullable(),
  /** Why `archived` is null although it was requested. */
  problem: z.string().nullable(),
  /** The API lacks or forbids the call, so the problem is not the archive's. */
  isReadRefused: z.boolean().optional(),
});
export type BackupView = Immutable<z.infer<typeof BackupView>>;

/** A volume as a storage lists it. */
export interface Volume {
  readonly node: string;
  readonly storage: string;
  readonly volid: string;
  readonly vmid: number;
  /** Bytes. */
  readonly size: number;
  /** When the volume was created, epoch ms; null: not reported. */
  readonly at: number | null;
}

/** How many backups each rule keeps, `keep-last: 3`; `keep-all: 1` keeps all. Empty: no rule is set. */
export type Retention = Readonly<Record<string, number>>;

export interface BackupJob {
  readonly id: string;
  readonly comment?: string;
  readonly excludesPaths?: true;
  readonly enabled: boolean;
  readonly storage: string | null;
  /** A systemd-style calendar event, `mon..fri 22:30`. */
  readonly schedule: string | null;
  /** When the job is due next, epoch ms by the clocks of the cluster; absent: not reported. */
  readonly nextRunAt?: number;
  /** `snapshot`, `suspend` or `stop`; null or undefined: the node's /etc/vzdump.conf sets it. */
  readonly mode?: string | null | undefined;
  /** The job lists its guests by vmid, so it does not cover a copy under another vmid. */
  readonly byVmid: boolean;
  /** The guests that the job lists, including VMs; empty: it lists none. */
  readonly vmids: readonly number[];
  /** The pool that the job backs up; null: it backs up no pool. */
  readonly pool: string | null;
  /** The only node on which the job runs; undefined: it runs on all. */
  readonly node?: string | undefined;
  /** The job fails on nodes other than these, which lack its storage; undefined: no such node is known. */
  readonly storageNodes?: readonly string[] | undefined;
  /** For a job over all guests: those that it excludes. */
  readonly excluded?: readonly number[] | undefined;
  /** Null: the job sets no retention, so that of the storage applies. */
  readonly retention: Retention | null;
  /** The vmids of the guests that the job backs up. */
  readonly guests: readonly number[];
  /** The keys that are unknown, or whose effect the API does not show (job-keys.ts); absent: none. */
  readonly unchecked?: readonly string[];
}

/** A new backup job, or a change of one. */
export interface JobChange {
  readonly id: string;
  readonly isNew: boolean;
  /** The parameters, by their API names. */
  readonly params: Readonly<Record<string, string>>;
}

/** Where a storage keeps its backups. */
export interface StorageLocation {
  /** The host of a network storage. */
  readonly server?: string | undefined;
  /** The backup directory on that host, or else on the node. For a Proxmox Backup Server: `DATASTORE/NAMESPACE`. */
  readonly directory: string;
  /** The storage's path on the node, and the mount point that it depends on. */
  readonly path?: string | undefined;
  readonly mountPoint?: string | undefined;
  /** What a second storage needs to reach the same Proxmox Backup Server. No secrets. */
  readonly pbs?: Readonly<
    Partial<
      Record<
        'datastore' | 'username' | 'fingerprint' | 'port' | 'nodes' | 'master-pubkey',
        string | undefined
      >
    >
  >;
}

export interface StorageDefinition {
  readonly storage: string;
  readonly type: string;
  readonly shared: boolean;
  readonly disabled: boolean;
  /** For ZFS: disks of VMs take only the space that they use. */
  readonly sparse: boolean;
  readonly retention: Retention;
  /** Proxmox Backup Server: the fingerprint of the cluster's key for this storage, or `1`; null: it has none. */
  readonly encryptionKey: string | null;
  /** How many protected backups a guest may have; null: five for a token, any number for root. */
  readonly maxProtected?: number | null;
  /** The nodes to which it is restricted; undefined: all have it. */
  readonly nodes?: readonly string[] | undefined;
  readonly location: StorageLocation;
}

export type StorageMount = Pick<StorageLocation, 'path' | 'mountPoint'>;
/** `server` and `mount` are parts of the location, which can be read without the rest. */
type StorageSettings = StorageDefinition & Pick<StorageLocation, 'server'> & { readonly mount: StorageMount };
export type StorageSetting = Exclude<keyof StorageSettings, 'storage' | 'type'>;
/** A definition of which only some settings were read. */
export type StorageWith<K extends StorageSetting> = Pick<StorageSettings, 'storage' | 'type' | K>;
/** A definition in which an unreadable setting is absent. */
export type KnownStorage = StorageWith<'shared' | 'sparse'> & Partial<StorageDefinition>;

/** The result of a guest's last backup, parsed from the task log. */
export interface LastBackupResult {
  readonly vmid: number;
  readonly node: string;
  /** The mode of the backup: `snapshot`, `suspend` or `stop`. */
  readonly mode: string;
  /** The guest was running when the backup started. A stopped guest was not interrupted. */
  readonly ran: boolean;
  readonly ms: number;
  /** For a container's archive: its file name, and its size before compression. */
  readonly unpacked?: { readonly file: string; readonly bytes: number } | undefined;
  /** Size of the archive; null: it is on a backup server, which stores only differences. */
  readonly bytes: number | null;
}

/** The path of the storage `local` on every node. */
export const SYSTEM_STORAGE_PATH = '/var/lib/vz';
