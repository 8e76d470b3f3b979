/**
 * The parts of a guest's config that can make a restore fail, as plain data. They come from the config inside a backup,
 * or from the guest itself. Sizes are bytes.
 */

import * as z from 'zod';
import type { Immutable } from '../../util/immutable.ts';

/** The root disk or a mount point, or a disk of a virtual machine. */
export const Mount = z.object({
  /** `rootfs`, `mp0`, `scsi0`, … */
  key: z.string(),
  /** `volume`: managed by PVE. `bind` and `device`: a path on the node, which no backup contains. */
  kind: z.enum(['volume', 'bind', 'device']),
  /** `local:101/vm-101-disk-0.raw`, or the node's path. */
  source: z.string(),
  /** The path inside the container; empty: a disk of a virtual machine. */
  path: z.string(),
  /** Null: the config names no size. */
  bytes: z.number().nullable(),
  /**
   * Whether vzdump backs up this volume: always the root disk, a mount point with `backup=1`, a disk without
   * `backup=0`.
   */
  backup: z.boolean(),
  /**
   * A disk that is passed through to a VM and lacks `backup=0`: vzdump copies all of it, and a restore creates a
   * volume.
   */
  dumped: z.literal(true).optional(),
  /** The other options as they are written: `acl`, `mountoptions`, `quota`, `replicate`, `ro`, `shared`, … */
  options: z.record(z.string(), z.string()),
});
export type Mount = Immutable<z.infer<typeof Mount>>;

export const Net = z.object({
  /** `net0`, … */
  key: z.string(),
  bridge: z.string().nullable(),
  /** VLAN tag; null: none. */
  tag: z.number().int().nullable(),
  /** Allowed VLANs, as written (`2;4;10`); null: none. */
  trunks: z.string().nullable(),
  /** It has `link_down=1`. */
  isDown: z.literal(true).optional(),
});
export type Net = Immutable<z.infer<typeof Net>>;

/** The part of a config that only virtual machines have. */
const VmConfig = z.object({
  /** Options for QEMU's own command line, as written; null: none. */
  args: z.string().nullable(),
  /** `pc-q35-9.2+pve1`; null: the newest that the node supports. */
  machine: z.string().nullable(),
  /** `host`, `x86-64-v2-AES`; null: not set. */
  cpu: z.string().nullable(),
  /** CD-ROMs that contain an image. A cloud-init drive is regenerated at each start and is not listed. */
  media: z.array(z.object({ key: z.string(), source: z.string() })),
  /** The VM has a cloud-init drive; absent: unknown. */
  cloudInit: z.boolean().optional(),
  /** The storage of that drive. */
  cloudInitStorage: z.string().optional(),
  /** The volume IDs of the cloud-init snippets that a start reads; absent: none. */
  snippets: z.array(z.string()).optional(),
  /** Sockets times cores; absent: 1. */
  cpus: z.number().optional(),
  /** The bytes to which ballooning can shrink the memory; absent: the memory is fixed. */
  minMemory: z.number().optional(),
  /** Its `ostype` is a version of Windows. */
  isWindows: z.literal(true).optional(),
  /** The guest agent is configured. That does not mean that it responds. */
  agent: z.boolean(),
  /** The VM is hibernated: it can be resumed, but neither backed up nor stopped. */
  hibernated: z.boolean(),
});

/** A guest's place in its node's boot, the delay after its start and the time for its shutdown, in seconds. */
export const Startup = z.object({
  order: z.number().optional(),
  up: z.number().optional(),
  down: z.number().optional(),
});
export type Startup = Immutable<z.infer<typeof Startup>>;

export const ArchivedConfig = z.object({
  /** `unprivileged: 1` is missing. */
  privileged: z.boolean(),
  protection: z.boolean(),
  template: z.boolean(),
  /** `amd64`, `arm64`, …; null: not set. */
  arch: z.string().nullable(),
  /** Bytes of the memory limit; null: the config has no number there. */
  memory: z.number().nullable(),
  /** Names of the features that are on: `nesting`, `keyctl`, … */
  features: z.array(z.string()),
  hookscript: z.string().nullable(),
  /** Devices that are passed through (`dev0`, `usb0`, `hostpci0`, …). */
  devices: z.array(z.object({ key: z.string(), path: z.string() })),
  /** Raw `lxc.*` lines. */
  raw: z.array(z.object({ key: z.string(), value: z.string() })),
  mounts: z.array(Mount),
  /** Detached disks (`unused0`, …). No backup contains them, and they are deleted with the guest. */
  unused: z.array(Mount).optional(),
  nets: z.array(Net),
  /** The values, as written, of the keys that a copy may have to do without or that only root may set; absent: none. */
  written: z.record(z.string(), z.string()).optional(),
  /** Keys that are unknown, or whose needs the API does not show (config-keys.ts); absent: none. */
  unchecked: z.array(z.string()).optional(),
  startup: Startup.optional(),
  /** `meta` contains the identity that Proxmox VE 9.3 gives a guest. */
  hasUid: z.literal(true).optional(),
  /** The paths that vzdump excludes, and the file or job that sets each. Only an observation has them; absent: none. */
  excluded: z.array(z.object({ path: z.string(), by: z.string() })).optional(),
  /** Absent: the guest is a container. */
  vm: VmConfig.optional(),
});
export type ArchivedConfig = Immutable<z.infer<typeof ArchivedConfig>>;

/** A bridge of a node, or a vnet of the cluster's SDN on that node. */
export const Bridge = z.object({
  name: z.string(),
  /** Whether a Linux bridge handles VLANs itself. Open vSwitch always does, and a vnet is itself a VLAN or similar. */
  vlanAware: z.boolean(),
  /** Whether the bridge has an uplink port; null: not reported. */
  hasPort: z.boolean().nullable(),
  /** VLANs that a VLAN-aware bridge allows (`2-4094`, `2 4 100-200`); null: not reported. */
  vids: z.string().nullable(),
});
export type Bridge = Immutable<z.infer<typeof Bridge>>;

/** Bytes of all volumes together; null when none has a size. */
export function volumeBytes(config: Pick<ArchivedConfig, 'mounts'>): number | null {
  const sizes = config.mounts.flatMap(({ kind, bytes }) =>
    kind === 'volume' && bytes !== null ? [bytes] : [],
  );
  return sizes.length === 0 ? null : sizes.reduce((sum, size) => sum + size, 0);
}
