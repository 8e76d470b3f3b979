/** The specification of a simulated cluster: nodes, storages, guests, backups and permissions. */

import type { Kind } from './guests/kind.ts';

export interface ServiceSpec {
  readonly kind: 'tcp' | 'http' | 'dns';
  /** The address of the service. In the lab, every address is a loopback one. */
  readonly host: string;
  readonly port: number;
  /** The HTTP response body. Default: the hostname and the vmid. */
  readonly body?: string;
  /** The delay from the guest's start until the service responds. Default 0. */
  readonly startSeconds?: number;
}

export interface ContainerSpec {
  readonly vmid: number;
  readonly node: string;
  readonly hostname: string;
  readonly onboot?: boolean;
  readonly running?: boolean;
  readonly memoryMiB?: number;
  /** The size of its root disk; 0: a subvolume without a limit. */
  readonly diskMiB?: number;
  /** The data on its root disk. Default: the disk is full. */
  readonly usedMiB?: number | undefined;
  /** Storage of its root disk. Default `local`. */
  readonly storage?: string;
  readonly mac?: string;
  /** `10.88.0.101/24`, or `dhcp`, in which case the interface gets `lease`. */
  readonly ip?: string;
  readonly gateway?: string;
  /** The address that DHCP gives to its MAC, `10.88.0.150/24`. Copies keep the MAC, and so the address. */
  readonly lease?: string;
  readonly tags?: readonly string[];
  readonly description?: string;
  readonly template?: boolean;
  /** How long a shutdown of any of its copies takes. Default 3. Its services end after 3 s. */
  readonly shutdownSeconds?: number;
  readonly services?: readonly ServiceSpec[];
  readonly pool?: string;
  /** Roles on `/vms/VMID`, by user. */
  readonly acl?: Readonly<Record<string, string>>;
  /** The text of its firewall file. */
  readonly firewall?: string;
  /** Additional config lines, for example `mp0: /srv/data,mp=/data`. An empty value removes a line. */
  readonly config?: Readonly<Record<string, string>>;
  /** Raw lines, whose keys may repeat: `lxc.idmap: u 0 100000 1000`. */
  readonly raw?: readonly string[] | undefined;
}

/** The behavior of a VM's operating system. Copies of the VM's disk behave the same way. */
export interface SystemSpec {
  /**
   * The time from the start of QEMU until the OS is up. Until then the VM does not respond and ignores shutdown
   * requests. Default 0.
   */
  readonly bootSeconds?: number | undefined;
  /** The guest agent: none (the default), responding, or configured but not responding (`silent`). */
  readonly agent?: boolean | 'silent' | undefined;
  /** The OS ignores the ACPI power button, so only the guest agent can shut it down. */
  readonly ignoresPowerButton?: boolean | undefined;
}

/** A virtual machine. Only its OS and its guest agent know its address. */
export interface VmSpec extends ContainerSpec, SystemSpec {}

/** A guest of either kind. */
export type GuestSpec = VmSpec & { readonly kind: Kind };

/** The guests of a world: containers first. */
export function guestsOf({ containers, vms = [] }: Pick<WorldSpec, 'containers' | 'vms'>): GuestSpec[] {
  return [
    ...containers.map((guest) => ({ ...guest, kind: 'lxc' as const })),
    ...vms.map((vm) => ({ ...vm, kind: 'qemu' as const })),
  ];
}

export interface StorageSpec {
  readonly id: string;
  /** Default `dir`. nfs, cifs, pbs and similar types are always shared; pbs stores only backups. */
  readonly type?: string;
  readonly path: string;
  readonly content: readonly string[];
  readonly shared?: boolean;
  /** Each node has its own content, although the storage is marked as shared. */
  readonly separate?: boolean | undefined;
  /** The opposite: a share from fstab that is not marked as shared. */
  readonly unmarked?: boolean | undefined;
  /** Its directory has a volume of its own, and it is inactive while that is not mounted. */
  readonly isMountPoint?: boolean | undefined;
  /** A user other than root owns its directory. */
  readonly foreignOwner?: boolean | undefined;
  /** Its file system stores no ACLs. */
  readonly lacksAcls?: boolean | undefined;
  /** These nodes have lost the mount of a shared directory, and use the directory below it. */
  readonly unmountedOn?: readonly string[] | undefined;
  readonly nodes?: readonly string[];
  readonly sizeMiB?: number;
  /** The size on those nodes where it differs. */
  readonly sizeMiBOn?: Readonly<Record<string, number>> | undefined;
  /** What files take that no storage lists, such as the operating system. */
  readonly otherMiB?: number | undefined;
  /** The storage whose pool has this one's dataset or volume. On ZFS, the size is then that of the pool. */
  readonly within?: string | undefined;
  /** For a zfspool: a VM's disk takes only the space that it uses. Default: its whole size is reserved. */
  readonly sparse?: boolean | undefined;
  /** `keep-last=3`. Default `keep-all=1`. */
  readonly pruneBackups?: string;
  /** Labs that share `LabOptions.shelves` see the same archives on storages with the same export. */
  readonly export?: string;
  /** Host of a network storage. If a guest or a node has that address, the storage fails with it. */
  readonly server?: string;
  /**
   * The maximum number of protected backups per guest; -1: unlimited. Default: as in PVE, 5 without Datastore.Allocate.
   */
  readonly maxProtected?: number;
  /** For a pbs: the namespace in `storage.cfg`. Volids don't show it. */
  readonly namespace?: string;
  /** For a pbs: the fingerprint of the cluster's key, which encrypts new backups there. */
  readonly encryptionKey?: string;
}

/** A scheduled backup of the given vmids, or of all guests. */
export interface BackupJobSpec {
  readonly id: string;
  readonly storage: string;
  readonly schedule: string;
  readonly vmids?: readonly number[] | undefined;
  /** Guests excluded from `all`. */
  readonly exclude?: readonly number[] | undefined;
  readonly enabled?: boolean;
  /** Only guests on this node. */
  readonly node?: string | undefined;
  /** `{ 'keep-last': 3 }` */
  readonly prune?: Readonly<Record<string, number>> | undefined;
  /** Its other settings, as the API takes them: `{ 'pbs-change-detection-mode': 'metadata' }`. */
  readonly options?: Readonly<Record<string, string>> | undefined;
}

export interface BackupSpec {
  readonly vmid: number;
  readonly storage: string;
  /** The backup's age when the lab starts. */
  readonly ageSeconds: number;
  readonly notes?: string;
  /**
   * A truncated archive: it is listed, but its restore fails halfway. `header`: the restore of a VM archive fails
   * before it starts.
   */
  readonly truncated?: boolean | 'header';
  readonly protected?: boolean;
  /** For a pbs: the result of the last verification. */
  readonly verification?: 'ok' | 'failed';
  /** For a pbs: the fingerprint of the key that encrypts the backup. */
  readonly encrypted?: string;
  /** For a pbs: the writer was interrupted, but the server still lists the backup. */
  readonly unfinished?: boolean;
  /** The backup belongs to another cluster that shares the datastore, and is of a container with this name and MAC. */
  readonly foreign?: { readonly hostname: string; readonly mac: string };
}

export interface TokenSpec {
  /** `proxwarden@pve!cli` */
  readonly id: string;
  readonly secret: string;
  /** Privileges by path; `'*'` alone means all. They propagate to subpaths. */
  readonly privileges: Readonly<Record<string, readonly string[]>>;
  /** Epoch seconds; 0 (the default): never. The lab does not enforce it. */
  readonly expire?: number;
  readonly privsep?: boolean;
}

interface NodeSpec {
  readonly name: string;
  readonly ip: string;
  /** Its address in a second network, such as one for storage. */
  readonly secondIp?: string | undefined;
  readonly memoryMiB?: number;
  /** The offset of the node's clock. */
  readonly clockOffsetSeconds?: number;
  /** `exclude-path` in the node's /etc/vzdump.conf, comma-separated. */
  readonly excludePath?: string;
  /** `tmpdir` in the same file. The space that it takes is not simulated. */
  readonly tmpdir?: string;
  /** `script` in the same file, and the phase in which it exits with an error. */
  readonly hook?: { readonly script: string; readonly failsIn?: string | undefined };
  /** `startall-onboot-delay`, in seconds. Default: 0. */
  readonly onbootDelay?: number;
  /** `quorum_votes` in corosync.conf. Default: 1. */
  readonly votes?: number;
  /** The SHA-256 fingerprint of its API's certificate, as in GET /nodes. */
  readonly fingerprint?: string;
  /** The node's version, if it differs from the cluster's. */
  readonly version?: string;
  /** The release of its guest and storage packages, if that differs from its version. */
  readonly packages?: string | undefined;
  /** Default: vmbr0 with a port and without VLANs. */
  readonly bridges?: readonly BridgeSpec[];
  /** The node's QEMU version, which is also the newest machine type that it supports. Default 10.2.2. */
  readonly qemu?: string;
  /** The processor architecture. Default `x86_64`. */
  readonly machine?: string;
  /** The flags of its processor, as Linux names them. Default: those that `x86-64-v3` needs. */
  readonly flags?: string;
  /** The number of logical processors. Default 2. */
  readonly cpus?: number | undefined;
  /** False: no hardware virtualization, as on a node that is itself a VM without nesting. Default true. */
  readonly kvm?: boolean | undefined;
  /** Default 0. */
  readonly swapMiB?: number | undefined;
  /** The node's PCI devices. Default: none is listed, and a VM may refer to any device. */
  readonly pci?: readonly PciSpec[] | undefined;
  /**
   * Its devices and directories, and the volume IDs of files other than those of its own guests. Default: every absolute
   * path and every hookscript.
   */
  readonly paths?: readonly string[] | undefined;
  /** Its network shares by mount point, besides those of storages. An empty value is an empty directory. */
  readonly shares?: Readonly<Record<string, string>> | undefined;
}

interface PciSpec {
  /** `0000:01:00.0` */
  readonly id: string;
  /** `0x030000` is a VGA controller, `0x010601` a SATA controller. */
  readonly class: string;
  readonly name: string;
}

/** A resource mapping: the cluster's name for one device or directory on each of `nodes`. */
export interface MappingSpec {
  readonly kind: 'pci' | 'usb' | 'dir';
  readonly id: string;
  readonly nodes: readonly string[];
  /**
   * The PCI address, USB port or directory, which is the same on all of these nodes. Default: one that no other mapping
   * has.
   */
  readonly path?: string | undefined;
}

/** A bridge of a node. */
export interface BridgeSpec {
  readonly name: string;
  /** Makes it an SDN vnet of this zone. */
  readonly zone?: string;
  /** `eth0`; empty: none. Default `eth0`. */
  readonly ports?: string;
  readonly vlanAware?: boolean;
  /** `2-4094`; only for a VLAN-aware bridge. */
  readonly vids?: string;
}

/** A user who logs in with a password. */
export interface UserSpec {
  /** `proxwarden@pve` */
  readonly id: string;
  readonly password: string;
  /** As for a token. */
  readonly privileges: TokenSpec['privileges'];
  readonly disabled?: boolean;
  /** The user has a second factor, so the password alone yields only a partial ticket. */
  readonly secondFactor?: boolean;
  /** What completes such a login, once each: `totp:CODE` or `recovery:KEY`. */
  readonly responses?: readonly string[];
}

export interface WorldSpec {
  /** The name of the cluster; null: a single stand-alone node. */
  readonly cluster: string | null;
  /** The major version, which selects the measured release: 8.4.21 or 9.1.10. */
  readonly pve?: 8 | 9;
  /** Overrides the measured release. */
  readonly version?: string;
  readonly nodes: readonly NodeSpec[];
  /** The address of the nodes' name server, which does not know their names. Default: they need no look-up. */
  readonly nameServer?: string | undefined;
  /** The QDevice of a two-node cluster. `host` runs its qnetd. */
  readonly qdevice?: { readonly host: string; readonly connected?: boolean };
  /**
   * `two_node: 1` in corosync.conf: either node has quorum alone. While their link is down, each node writes its own
   * files in /etc/pve, but the lab keeps one set of guest configs.
   */
  readonly twoNode?: boolean;
  readonly storages: readonly StorageSpec[];
  readonly containers: readonly ContainerSpec[];
  readonly vms?: readonly VmSpec[];
  /** A mapping that a VM's config uses but that is not listed here exists on all nodes. */
  readonly mappings?: readonly MappingSpec[];
  readonly backups?: readonly BackupSpec[];
  readonly jobs?: readonly BackupJobSpec[];
  /** The nodes run the jobs on schedule. `quiet`: their backups cause no events. Default: the jobs are only listed. */
  readonly scheduler?: boolean | 'quiet';
  /** Pools in addition to those that guests refer to. */
  readonly pools?: readonly string[];
  /** The vmids that have a storage replication job. */
  readonly replicated?: readonly number[];
  /** The `replicated` vmids whose job has run: the target has a replica, synchronized at the last half hour. */
  readonly replicas?: readonly number[];
  readonly tokens: readonly TokenSpec[];
  readonly users?: readonly UserSpec[];
  /** The speed of vzdump and restore in MiB per second. Default 100. */
  readonly throughputMiB?: number;
  /**
   * Who may set which tags, as in the datacenter options `registered-tags` and `user-tag-access`. Default:
   * unrestricted.
   */
  readonly tagAccess?: {
    readonly registered?: readonly string[];
    readonly allow?: 'free' | 'existing' | 'list' | 'none';
    readonly list?: readonly string[];
  };
  /** The datacenter options `next-id` and `token-policy`, as the API returns them. */
  readonly policies?: Readonly<Record<string, Readonly<Record<string, number>>>> | undefined;
  /** How long a container takes to start; longer on a busy node. Default 1.5. */
  readonly startSeconds?: number;
  /** The nodes' time zone, for example `Europe/Berlin`. Archive names still use UTC. Default UTC. */
  readonly zone?: string;
  /** The share of its memory limit that each container uses. Default 1. */
  readonly memoryUse?: number;
  /** The memory that each node's file system cache uses while nothing else needs it. Default 0. */
  readonly cacheMiB?: number;
}
