/** The parameters of the calls that change guests. */

import type { GuestKind } from '../model/cluster/guest-kind.ts';

export interface VzdumpRequest {
  vmid: number;
  storage: string;
  mode: 'snapshot' | 'suspend' | 'stop';
  notes: string;
  /** Lets PVE prune afterwards by the storage's own retention. Default false. */
  prune?: boolean;
  /** How long to wait for another backup on the node. Default: three hours. */
  lockWaitMinutes?: number | undefined;
  /** Protects the backup from pruning and deletion. Default false. */
  protect?: boolean;
  /** Overrides a node's default of metadata mode, which misses changes that keep a file's size and time. */
  readAll?: boolean;
  /** Proxmox VE sends no notification, except a mail about a failure to the `mailto` of /etc/vzdump.conf. */
  isSilent?: boolean;
}

export interface ConfigChanges {
  onboot?: boolean;
  protection?: boolean;
  tags?: string[];
  description?: string;
  /** The NICs to write, `net0` and so on. */
  nets?: Readonly<Record<string, string>>;
  /** A VM's CD-ROM drives (`ide2: none,media=cdrom`) or cores. Needs VM.Config.CDROM or VM.Config.CPU. */
  hardware?: Readonly<Record<string, string>>;
  /** Keys of a VM's devices to delete. Needs VM.Config.HWType, and Mapping.Use on their mappings. */
  deleteDevices?: readonly string[];
  digest?: string;
}

/** A restore. It always has `onboot=0`, and never `start` or `unique`. */
export interface RestoreRequest {
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
  readonly volid: string;
  /** The storage for all disks, unless `mounts` is given. Undefined: a VM's disks go where the archive had them. */
  readonly storage: string | undefined;
  readonly description: string;
  /** null: the archive's tags. */
  readonly tags: readonly string[] | null;
  /** All mount points with their values, to replace the archive's; null: the archive's are used. */
  readonly mounts: Readonly<Record<string, string>> | null;
  /**
   * Replaces the stopped container that has the vmid, and destroys it first (docs/dev/proxmox.md, “Restore over a
   * container”). Default: no.
   */
  readonly force?: boolean;
  /** With `force`: the backup may have another uid than that guest. Nodes before 9.2.33 reject this. */
  readonly allowsOtherUid?: boolean;
  /** All NICs, `net0` and so on, to replace the archive's. */
  readonly nets?: Readonly<Record<string, string>>;
  /** Devices that replace those of a VM, such as `usb0: spice` (a SPICE port) in place of a host USB device. */
  readonly devices?: Readonly<Record<string, string>>;
  /** The pool that the copy is created in. */
  readonly pool?: string;
}

/** A new virtual machine, which has one empty disk. */
export interface NewVm extends Required<Pick<RestoreRequest, 'vmid' | 'description' | 'nets' | 'pool'>> {
  readonly storage: string;
  readonly name: string;
  readonly diskMiB: number;
  /** Sets `kvm: 0`, which needs VM.Config.HWType. */
  readonly isEmulated?: boolean;
}
