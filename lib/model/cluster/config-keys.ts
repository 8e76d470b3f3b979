/**
 * Classifies every key of a guest's config by what a restore on another node does with it. The source is Proxmox VE
 * 9.2: its API schema, qemu-server and pve-container. A key that is missing here is reported as not verified.
 */

import type { GuestKind } from './guest-kind.ts';

export type MappingType = 'pci' | 'usb' | 'dir';

export interface KeyRule {
  /** `travels`: the copy has it, and it works on any node. `left-behind`: the copy lacks it. */
  readonly fate: 'travels' | 'needs-target' | 'left-behind';
  /** The list of `ArchivedConfig` that the key belongs to. */
  readonly part?: 'disk' | 'device';
  /** What the target needs and the API does not show. `when`: only for such values. */
  readonly unchecked?: { readonly need: string; readonly when?: RegExp };
  /** Values that name nothing of the node. */
  readonly portable?: RegExp;
  /** The resource mappings that the value can name. `isDefault`: the option's name may be left out. */
  readonly mapping?: { readonly type: MappingType; readonly option: string; readonly isDefault?: true };
  /** How a copy gets rid of the device: a SPICE port takes its place, or the key is deleted after the restore. */
  readonly removal?: 'spice' | 'delete';
  /** `failover.acceptLoss` accepts the key, such as `mp0`. */
  readonly isAcceptable?: true;
  /** A raw line that sets how the container's program starts. The pattern matches values that equal the default. */
  readonly startsProgram?: RegExp;
  /** A raw line that can mount data. */
  readonly mounts?: true;
  /** A raw line whose value starts with a file of the node. */
  readonly namesFile?: true;
}

/** Key names, separated by white space, and their rule. `[n]` stands for a number, and `.*` for any suffix. */
type Rows = readonly (readonly [names: string, rule: KeyRule])[];

const TRAVELS: KeyRule = { fate: 'travels' };
const LEFT_BEHIND: KeyRule = { fate: 'left-behind' };
/** Compared with each target in decide/placement. */
const CHECKED: KeyRule = { fate: 'needs-target' };
const DISK: KeyRule = { ...CHECKED, part: 'disk' };
const DEVICE: KeyRule = { ...CHECKED, part: 'device' };

function unchecked(need: string, when?: RegExp): KeyRule {
  return { fate: 'needs-target', unchecked: { need, ...(when === undefined ? {} : { when }) } };
}

const BOTH_KINDS: Rows = [
  [
    'cpulimit cpuunits description meta nameserver onboot ostype protection searchdomain tags template',
    TRAVELS,
  ],
  // It also orders the failovers of a node's guests (decide/placement/boot-order.ts).
  ['startup', TRAVELS],
  ['memory net[n]', CHECKED],
  ['hookscript', unchecked('that script and what it uses')],
  // State of the original, snapshots and detached disks.
  ['digest lock parent snaptime unused[n]', LEFT_BEHIND],
];

const VM: Rows = [
  [
    `acpi agent allow-ksm audio0 autostart bios boot bootdisk cipassword citype ciupgrade ciuser hotplug ipconfig[n]
     ivshmem keephugepages keyboard kvm localtime migrate_downtime migrate_speed name numa reboot scsihw shares smbios1
     spice_enhancements sshkeys startdate tablet tdf vcpus vmstatestorage watchdog`,
    TRAVELS,
  ],
  ['balloon cicustom cores machine smp sockets', CHECKED],
  ['cpu', unchecked('the processor features that it names', /(?:^|cputype=)custom-|flags=[^,]*\+/)],
  ['scsi[n] virtio[n] sata[n] ide[n]', { ...DISK, isAcceptable: true }],
  ['efidisk0 tpmstate0', DISK],
  // The API stores it as ide2.
  ['cdrom', CHECKED],
  [
    'usb[n]',
    {
      ...DEVICE,
      portable: /^(?:host=)?spice\b/,
      mapping: { type: 'usb', option: 'mapping' },
      removal: 'spice',
      isAcceptable: true,
    },
  ],
  [
    'hostpci[n]',
    { ...DEVICE, mapping: { type: 'pci', option: 'mapping' }, removal: 'delete', isAcceptable: true },
  ],
  ['parallel[n] serial[n]', { ...unchecked('that port'), part: 'device', portable: /^socket\b/ }],
  [
    'virtiofs[n]',
    {
      ...DEVICE,
      mapping: { type: 'dir', option: 'dirid', isDefault: true },
      removal: 'delete',
      isAcceptable: true,
    },
  ],
  [
    'rng0',
    { ...unchecked('a hardware random number generator'), part: 'device', portable: /^(?!.*\/dev\/hwrng)/ },
  ],
  ['affinity', unchecked('the processor cores that it names')],
  ['amd-sev intel-tdx', unchecked('a processor with that memory encryption')],
  ['arch', unchecked('a processor of that architecture', /^(?!x86_64$)/)],
  ['args', unchecked('the files and devices that it names')],
  ['freeze', unchecked('an operator who resumes the copy', /^(?!0$)/)],
  ['hugepages', unchecked('enough free huge pages')],
  ['numa[n]', unchecked('the NUMA nodes that it names', /hostnodes=/)],
  ['vga', unchecked('a GPU and its OpenGL libraries', /virtio-gl/)],
  // The state of a hibernated VM. A restore generates a new vmgenid.
  ['running-nets-host-mtu runningcpu runningmachine vmgenid vmstate', LEFT_BEHIND],
];

/** A token's restore drops all raw lines. Root's restore keeps them, and `unchecked` applies only then. */
const RAW_LINES: Rows = [
  [
    `lxc.apparmor.allow_incomplete lxc.apparmor.allow_nesting lxc.apparmor.raw lxc.arch lxc.autodev lxc.cap.drop lxc.cap.keep
     lxc.cgroup.* lxc.cgroup2.* lxc.console.logfile lxc.console.path lxc.devtty.dir lxc.environment lxc.environment.hooks
     lxc.group lxc.hook.start lxc.hook.version lxc.kmsg lxc.log.file lxc.log.level lxc.mount.auto lxc.prlimit.* lxc.pty.max
     lxc.seccomp.notify.cookie lxc.selinux.context lxc.signal.halt lxc.signal.reboot lxc.signal.stop lxc.start.auto
     lxc.start.delay lxc.start.order lxc.sysctl.fs.mqueue lxc.sysctl.kernel.msgmax lxc.sysctl.kernel.msgmnb
     lxc.sysctl.kernel.msgmni lxc.sysctl.kernel.sem lxc.sysctl.kernel.shm_rmid_forced lxc.sysctl.kernel.shmall
     lxc.sysctl.kernel.shmmax lxc.sysctl.kernel.shmmni lxc.tty.max lxc.uts.name`,
    LEFT_BEHIND,
  ],
  // Names from before LXC 3.0, which pve-container still reads.
  [
    `lxc.aa_allow_incomplete lxc.aa_profile lxc.console lxc.devttydir lxc.haltsignal lxc.id_map lxc.limit.* lxc.logfile
     lxc.loglevel lxc.network.* lxc.pts lxc.rebootsignal lxc.se_context lxc.seccomp lxc.stopsignal lxc.tty lxc.utsname`,
    LEFT_BEHIND,
  ],
  ['lxc.init.cmd lxc.init_cmd', { ...LEFT_BEHIND, startsProgram: /^\/sbin\/init$/ }],
  ['lxc.init.cwd', { ...LEFT_BEHIND, startsProgram: /^\/?$/ }],
  ['lxc.init.gid lxc.init.groups lxc.init.uid', { ...LEFT_BEHIND, startsProgram: /^0?$/ }],
  [
    'lxc.mount lxc.mount.entry lxc.mount.fstab lxc.rootfs.path',
    { ...unchecked('the path that it names', /^(?!.*\boptional\b)/), ...LEFT_BEHIND, mounts: true },
  ],
  ['lxc.rootfs.mount lxc.rootfs.options', { ...unchecked('the path that it names'), ...LEFT_BEHIND }],
  [
    `lxc.hook.autodev lxc.hook.clone lxc.hook.destroy lxc.hook.mount lxc.hook.post-stop lxc.hook.pre-mount lxc.hook.pre-start
     lxc.hook.stop lxc.include lxc.seccomp.notify.proxy lxc.seccomp.profile`,
    { ...unchecked('the file that it names'), ...LEFT_BEHIND, namesFile: true },
  ],
  ['lxc.apparmor.profile', { ...unchecked('that profile', /^(?!unconfined$|generated$)/), ...LEFT_BEHIND }],
  ['lxc.idmap', { ...unchecked('those IDs in /etc/subuid and /etc/subgid'), ...LEFT_BEHIND }],
  ['lxc.net.*', { ...unchecked('the interface that it names'), ...LEFT_BEHIND }],
];

const CONTAINER: Rows = [
  [
    'cmode console cores debug entrypoint env features hostname lxc.environment.runtime swap timezone tty unprivileged',
    TRAVELS,
  ],
  ['arch', CHECKED],
  ['rootfs', DISK],
  ['mp[n]', { ...DISK, isAcceptable: true }],
  [
    'dev[n]',
    {
      ...unchecked('that device', /^(?!(?:path=)?\/dev\/(?:net\/tun|fuse)\b)/),
      part: 'device',
      isAcceptable: true,
    },
  ],
  // The API's name for the list of raw lines.
  ['lxc', LEFT_BEHIND],
  ...RAW_LINES,
];

function tableOf(rows: Rows): ReadonlyMap<string, KeyRule> {
  return new Map(rows.flatMap(([names, rule]) => names.split(/\s+/).map((name) => [name, rule] as const)));
}

const CONFIG_KEYS: Readonly<Record<GuestKind, ReadonlyMap<string, KeyRule>>> = {
  lxc: tableOf([...CONTAINER, ...BOTH_KINDS]),
  qemu: tableOf([...VM, ...BOTH_KINDS]),
};

/** The rule of a key as a config has it, such as `scsi1`; undefined: the key is unknown. */
export function keyRule(kind: GuestKind, key: string): KeyRule | undefined {
  const table = CONFIG_KEYS[kind];
  const family = key.startsWith('lxc.') ? `${key.split('.', 2).join('.')}.*` : key.replace(/\d{1,3}$/, '[n]');
  return table.get(key) ?? table.get(family);
}

/** The names of the matching keys without their number: `scsi`, `efidisk`. */
export function keyPrefixes(kind: GuestKind, matches: (rule: KeyRule) => boolean): string[] {
  return [...CONFIG_KEYS[kind]].flatMap(([name, rule]) =>
    matches(rule) ? [name.replace(/\[n\]$|0$/, '')] : [],
  );
}

/** Whether the key is unknown, or needs something on the target that the API does not show. */
export function isUnchecked(kind: GuestKind, key: string, value: string): boolean {
  const rule = keyRule(kind, key);
  if (rule === undefined) return true;
  if (rule.unchecked === undefined || rule.portable?.test(value) === true) return false;
  return rule.unchecked.when?.test(value) ?? true;
}
