/** The privileges that ProxWarden needs in a cluster, and their paths. `init` grants them, and `doctor` checks them. */

import { textOf, type Step } from '../../util/advice.ts';
import { shellWord } from '../../util/text.ts';
import { proxwarden } from '../steps/actions.ts';
import { shellStep } from '../steps/steps.ts';

/** The pool of the test copies that `drill` creates. */
export const DRILL_POOL = 'proxwarden-drill';

export function leavePoolStep(vmid: number): Step {
  return shellStep(`pveum pool modify ${DRILL_POOL} --vms ${vmid} --delete 1`, 'none');
}

/**
 * By role: each privilege and its purpose, short enough for one terminal line. To use a new privilege, add a line here.
 * Roles whose names begin with PVE are built into Proxmox VE.
 */
const ROLE_PRIVILEGES = {
  ProxWardenSee: {
    'Sys.Audit': 'read nodes, tasks and quorum votes',
  },
  ProxWardenGuard: {
    'Sys.Console': 'set autostart blocks; grants no shell',
  },
  ProxWardenWitness: {
    'Sys.AccessNetwork': 'check whether this node reaches its peer',
  },
  ProxWarden: {
    'VM.Audit': 'list containers and VMs',
    'VM.Backup': 'back up and restore guests',
    'VM.PowerMgmt': 'start and stop guests',
    'VM.Config.Options': 'set notes, tags and onboot',
    'VM.Allocate': 'create and delete copies',
  },
  ProxWardenVm: {
    'VM.GuestAgent.Audit': 'ping a VM’s guest agent',
    'VM.Config.CDROM': 'eject node-local ISO images from copies',
    'VM.Config.HWType': 'remove node-local USB devices from copies',
  },
  ProxWardenBridges: {
    'VM.Config.Network': 'connect a copy to the bridge of its node',
  },
  ProxWardenDisks: {
    'VM.Config.Disk': 'restore each volume to its own storage',
  },
  ProxWardenCores: {
    'VM.Config.CPU': 'give a VM fewer cores on a smaller node',
  },
  ProxWardenStore: {
    'Datastore.Audit': 'list backups and free space',
    'Datastore.AllocateSpace': 'write backups and disks',
  },
  PVESDNUser: {
    'SDN.Use': 'connect copies to their network',
  },
  PVEMappingUser: {
    'Mapping.Use': 'use mapped USB and PCI devices in copies',
  },
  ProxWardenDrill: {
    'VM.Config.Network': 'disconnect test copies from the network',
    'VM.Config.Disk': 'choose the storage of test copies',
    'VM.GuestAgent.Unrestricted': 'run checks inside test copies of VMs',
  },
} as const satisfies Record<string, Readonly<Record<string, string>>>;
export type Role = keyof typeof ROLE_PRIVILEGES;

/**
 * The privileges of a role, each with its purpose. `before9`: with the names of Proxmox VE 8. There, a single privilege
 * allows everything that a guest agent can do, including any command as root, so it is granted only for test copies.
 */
export function privilegePurposes(role: Role, before9 = false): Readonly<Record<string, string>> {
  const entries = Object.entries(ROLE_PRIVILEGES[role]);
  if (!before9) return ROLE_PRIVILEGES[role];
  return Object.fromEntries(
    entries.flatMap(([name, purpose]) =>
      name === 'VM.GuestAgent.Unrestricted'
        ? [['VM.Monitor', purpose]]
        : name.startsWith('VM.GuestAgent.')
          ? []
          : [[name, purpose]],
    ),
  );
}

export function privilegesOf(role: Role, before9 = false): readonly string[] {
  return Object.keys(privilegePurposes(role, before9));
}

/** What an inventory needs beyond the usual roles. */
export interface OptionalRoles {
  /** The node is the witness of another. */
  readonly isPaired?: boolean;
  /** A copy may need other bridges than its backup has. */
  readonly changesBridges?: boolean;
  /** A container has volumes on several storages. */
  readonly namesDisks?: boolean;
  /** A VM has `failover.fewerCores`, and no root shell sets them. */
  readonly changesCores?: boolean;
}

export interface Grant {
  readonly path: string;
  readonly role: Role;
  /** Whether the role also applies to the paths below. */
  readonly propagate: boolean;
}

/**
 * The paths on which each role is granted, as narrow as possible. `storages`: those of backups, and of the disks of
 * copies. `zones`: the SDN zones of the guests' vnets.
 */
export function grantsFor(
  storages: readonly string[],
  zones: readonly string[] = [],
  { isPaired = false, changesBridges = false, namesDisks = false, changesCores = false }: OptionalRoles = {},
): Grant[] {
  const places: readonly (readonly [string, Role])[] = [
    ['/', 'ProxWardenSee'],
    ['/', 'ProxWardenGuard'],
    // An entry on /nodes would replace the privileges inherited from /.
    ...(isPaired ? [['/', 'ProxWardenWitness'] as const] : []),
    ['/vms', 'ProxWarden'],
    ['/vms', 'ProxWardenVm'],
    ...(changesBridges ? [['/vms', 'ProxWardenBridges'] as const] : []),
    ...(changesCores ? [['/vms', 'ProxWardenCores'] as const] : []),
    ...(namesDisks ? [['/vms', 'ProxWardenDisks'] as const] : []),
    ...[...new Set(storages)].map((storage) => [`/storage/${storage}`, 'ProxWardenStore'] as const),
    ...['localnetwork', ...zones].map((zone) => [`/sdn/zones/${zone}`, 'PVESDNUser'] as const),
    ['/mapping', 'PVEMappingUser'],
    [`/pool/${DRILL_POOL}`, 'ProxWardenDrill'],
  ];
  // Without propagation this role only allows HA entries, and gives nobody a shell.
  return places.map(([path, role]) => ({ path, role, propagate: role !== 'ProxWardenGuard' }));
}

/** The paths on which the privilege is granted. */
export function pathsWith(granted: Readonly<Record<string, readonly string[]>>, privilege: string): string[] {
  return Object.keys(granted).filter((path) => granted[path]?.includes(privilege));
}

/** Whether a privilege that is granted on these paths applies to `path`. */
export function isGranted(grants: readonly string[], path: string): boolean {
  return grants.some((grant) => grant === '/' || `${path}/`.startsWith(`${grant}/`));
}

/** The command that grants a role at a path to a user and its token. A token has only the privileges that both have. */
export function aclCommand(path: string, role: string, who: string): string {
  const [user = who] = who.split('!');
  const token = who === user ? '' : ` --tokens ${shellWord(who)}`;
  // Without propagation this role only allows HA entries, and gives nobody a shell.
  const narrow = role === 'ProxWardenGuard' ? ' --propagate 0' : '';
  return `pveum acl modify ${path} --users ${user}${token} --roles ${role}${narrow}`;
}

/**
 * The command that grants a missing privilege to a user. It uses the same path as `init`, since an entry further down
 * would replace the inherited ones. `anyOf`: one of them is enough.
 */
export function grantCommand(path: string, anyOf: readonly string[], who: string): string {
  const ownRole = Object.entries(ROLE_PRIVILEGES).flatMap(([role, held]) => {
    // The drill role is only for its pool, and most clusters lack the roles for bridges, disks and cores.
    const privilege = ['ProxWardenDrill', 'ProxWardenBridges', 'ProxWardenDisks', 'ProxWardenCores'].includes(
      role,
    )
      ? undefined
      : anyOf.find((name) => name in held);
    return privilege === undefined ? [] : [{ role, privilege }];
  })[0];
  const privilege = ownRole?.privilege ?? anyOf[0] ?? '';
  const role = ownRole?.role ?? BUILT_IN.find(([prefix]) => privilege.startsWith(prefix))?.[1];
  // None of Proxmox's small built-in roles has privileges on the host itself, or on the programs in a guest.
  const made = role === undefined ? `pveum role add ProxWardenMore --privs ${privilege} && ` : '';
  const where =
    role?.startsWith('ProxWarden') === true
      ? ` (its privileges: ${textOf(proxwarden('init', [], { print: true }))})`
      : '';
  return `${made}${aclCommand(grantAt(path, privilege), role ?? 'ProxWardenMore', who)}${where}`;
}

/** The smallest of Proxmox's own roles with the privileges that ProxWarden does not need by default. */
const BUILT_IN: readonly (readonly [prefix: string, role: string | undefined])[] = [
  ['VM.Monitor', undefined],
  ['VM.GuestAgent.', undefined],
  ['VM.', 'PVEVMAdmin'],
  ['Datastore.', 'PVEDatastoreAdmin'],
  ['SDN.', 'PVESDNAdmin'],
];

function grantAt(path: string, privilege: string): string {
  if (privilege.startsWith('SDN.')) return path.split('/').slice(0, 4).join('/');
  if (privilege.startsWith('Mapping.')) return '/mapping';
  if (privilege.startsWith('VM.') && path.startsWith('/vms')) return '/vms';
  return privilege in ROLE_PRIVILEGES.ProxWardenSee || privilege in ROLE_PRIVILEGES.ProxWardenGuard
    ? '/'
    : path;
}
