/** A guest as an observation holds it: from the cluster's list, and in detail from its own node. */
import { GuestKind } from './guest-kind.ts';
import * as z from 'zod';
import { ArchivedConfig } from './guest-config.ts';
import { ObservedStandby } from '../copies/standby.ts';

export const GuestView = z.object({
  vmid: z.number().int(),
  type: GuestKind,
  node: z.string(),
  name: z.string(),
  /** running, stopped, unknown … as `/cluster/resources` says; up to five minutes old for a dead node's. */
  status: z.string(),
  tags: z.array(z.string()),
  lock: z.string().nullable(),
  template: z.boolean(),
  memMax: z.number().nullable(),
  /** Bytes of memory that the guest uses, as its node last reported; null or undefined: not said. */
  memUsed: z.number().nullish(),
  /** Bytes of the guest's root disk that are in use, as its node last reported; null or undefined: not said. */
  diskUsed: z.number().nullish(),
});
export type GuestView = z.infer<typeof GuestView>;

/** Read from the node itself (config and `status/current`), never from a cached list. */
export const GuestDetail = z.object({
  vmid: z.number().int(),
  type: GuestKind.optional(),
  node: z.string(),
  readAt: z.number(),
  /** `status/current`; null when the node did not answer. */
  status: z.string().nullable(),
  /** Since when the guest runs; absent: it does not, or the time was not read. */
  startedAt: z.number().optional(),
  onboot: z.boolean(),
  lock: z.string().nullable(),
  protection: z.boolean(),
  template: z.boolean(),
  hostname: z.string(),
  /** For a VM without a virtual NIC, its SMBIOS UUID stands in for the MAC addresses. */
  macs: z.array(z.string()),
  /** Static addresses of its interfaces, without prefix length. */
  ips: z.array(z.string()),
  /** The addresses that the running guest reports. Read only while no check reaches it; absent: not read. */
  reportedIps: z.array(z.string()).optional(),
  description: z.string(),
  /** Proxmox's checksum of the config; absent: not reported. */
  digest: z.string().optional(),
  tags: z.array(z.string()),
  memMax: z.number().nullable(),
  /** The storages of the guest's disks; undefined: an observation of an older version. */
  storages: z.array(z.string()).optional(),
  /** The parts of the guest's config that can make a restore fail. */
  config: ArchivedConfig,
  /**
   * The guest's last start, stop or shutdown task, read when the guest was stopped, and who asked for it. Null: not
   * read, or none.
   */
  lastTask: z
    .object({
      type: z.string(),
      user: z.string(),
      /** By the node's own clock, as `endedAt`. */
      startedAt: z.number().optional(),
      endedAt: z.number(),
      ok: z.boolean(),
      /** The task was asked for with the very token that reads it, so ProxWarden did it, and no person. */
      ours: z.boolean().optional(),
      /** A backup in mode `stop` has shut the virtual machine down, and nobody has stopped it since. */
      forBackup: z.boolean().optional(),
    })
    .nullable(),
  /** A task under way that starts the stopped guest, which may run any moment. Absent: not read, or none. */
  starting: z.string().optional(),
  /**
   * QEMU runs only for a backup of the stopped guest, or was left behind by one. No system runs in it, but its network
   * interface is there all the same.
   */
  savedStopped: z.boolean().optional(),
  /** Proxmox VE calls the virtual machine running, but its guest does nothing: a disk has no room left, or QEMU does not answer. */
  standstill: z.enum(['no-room', 'silent']).optional(),
  /** Bytes that a virtual machine has read from its disks and written to them since its QEMU was started. */
  diskBytes: z.number().optional(),
  /** The guest waits as a standby. */
  standby: ObservedStandby.optional(),
});
export type GuestDetail = z.infer<typeof GuestDetail>;
