/** Checks that the token is accepted, when it expires, and that it has the privileges needed on each path. Pure. */

import { restoreStoragesIn } from '../../../../decide/copies/clusters-and-vmids.ts';
import { isGuardEnforced } from '../../../../decide/copies/ha-guard.ts';
import { nextVmid } from '../../../../decide/copies/next-copy.ts';
import { needsNoGuard } from '../../../../decide/proof/autostart-block.ts';
import { tokenTerms } from '../../../../model/cluster/policies.ts';
import { heldAt, STANDARD_PATHS } from '../../../../model/cluster/privileges.ts';
import {
  isDeletedFromCopy,
  isHostUsbDevice,
  requiredMappingPaths,
} from '../../../../model/cluster/resource-mappings.ts';
import { privilegesOf, type Role } from '../../../../model/cluster/roles.ts';
import { newTokenStep } from '../../../../model/cluster/token-advice.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import { proxwarden } from '../../../../model/steps/actions.ts';
import type { Step } from '../../../../util/advice.ts';
import { groupBy } from '../../../../util/lists.ts';
import { listed } from '../../../../util/text.ts';
import { DAY_MS, formatDuration } from '../../../../util/units.ts';
import { finding, type ClusterContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';

const GUEST_PURPOSE = 'view, back up, stop and copy guests';
const EXPIRY_WARNING_MS = 30 * DAY_MS;

/** Privileges that ProxWarden does not need, and that would do the most damage if the token were stolen. */
const DANGEROUS_PRIVILEGES = [
  'Permissions.Modify',
  'User.Modify',
  'Realm.Allocate',
  'Sys.Modify',
  'Sys.PowerMgmt',
  'VM.Console',
  'VM.Monitor',
  // Allows any command, and access to any file, as root in every virtual machine.
  'VM.GuestAgent.Unrestricted',
  'VM.GuestAgent.FileWrite',
  'Datastore.Allocate',
];

interface RequiredPrivileges {
  readonly path: string;
  readonly role: Role;
  readonly privileges: readonly string[];
  /** The path on which to grant the role: `path` or one of its parents. */
  readonly grantAt: string;
  readonly purpose: string;
  /** The manual steps, if `init --rights` does not grant the privileges. */
  readonly byHand?: Pick<DoctorFinding, 'fix' | 'commands'>;
}

/** Before 9.0, the privilege to query guest agents allows anything in their VMs, so it is never granted unasked. */
const AGENT_PRIVILEGES_BEFORE_9 = {
  privileges: ['VM.Monitor'],
  byHand: {
    fix: 'use a network check instead: Proxmox VE 8 has no narrower privilege, and this one allows any command in every VM. To grant it anyway, run:',
    commands: ['pveum role modify ProxWardenVm --append 1 --privs VM.Monitor'],
  },
} as const;

export function checkPrivileges(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) => {
    const { facts } = cluster;
    const about: Subject = { cluster: cluster.name, kind: 'credential', name: facts.tokenId ?? 'token' };
    if (facts.credentialProblem !== null)
      return [
        finding('credential-unusable', about, facts.credentialProblem.text, facts.credentialProblem.fix),
      ];
    const refused = facts.endpoints.find((e) => e.failure === 'auth');
    if (refused !== undefined && facts.privileges === null)
      return [
        finding('token-refused', about, refused.error ?? 'the API rejects the token', null, [
          facts.tokenId?.includes('!') === false ? 'pveum user list' : newTokenStep(cluster.name),
        ]),
      ];
    return [
      ...checkExpiry(cluster, context.facts.at, about),
      ...checkMissingPrivileges(cluster, about),
      ...checkExcessPrivileges(cluster, about),
    ];
  });
}

function userOf(tokenId: string | null): string {
  return tokenId?.split('!')[0] ?? 'USER';
}

function checkExpiry({ facts, name: cluster }: ClusterContext, now: number, about: Subject): DoctorFinding[] {
  const left = facts.token?.expires == null ? Infinity : facts.token.expires - now;
  const { tokenPolicy: policy } = facts;
  // A short-lived token would otherwise be reported from its first day.
  if (left > Math.min(EXPIRY_WARNING_MS, (policy?.maxLifetimeMs ?? Infinity) / 3)) return [];
  const [user = '', name = ''] = (facts.tokenId ?? '').split('!');
  const { expire = 0 } = policy === undefined ? {} : tokenTerms(policy, now);
  const text = `the token expires in ${formatDuration(left)}`;
  if (policy?.forbidsExtension !== true)
    return [
      finding(
        'token-expires',
        about,
        text,
        expire === 0 ? 'remove the expiration date:' : 'extend it as far as the token policy allows:',
        [`pveum user token modify ${user} ${name} --expire ${expire}`],
      ),
    ];
  return [
    finding('token-expires', about, text, 'the token policy forbids an extension, so replace the token:', [
      newTokenStep(cluster),
    ]),
  ];
}

function checkMissingPrivileges(cluster: ClusterContext, about: Subject): DoctorFinding[] {
  const { privileges } = cluster.facts;
  if (privileges === null) return [];
  const lacking = requiredPrivileges(cluster)
    .map((need) => ({
      ...need,
      privileges: need.privileges.filter((p) => !heldAt(privileges, need.path).has(p)),
    }))
    .filter((need) => need.privileges.length > 0);
  const groups = groupBy(
    lacking,
    ({ role, grantAt, privileges: those }) => `${role} ${grantAt} ${those.join(' ')}`,
  );
  return [...groups.values()].flatMap((needing): DoctorFinding[] => {
    const [first] = needing;
    if (first === undefined) return [];
    const all = requiredPrivileges(cluster).filter(
      (n) => n.role === first.role && n.grantAt === first.grantAt,
    );
    // If the privilege is missing on all paths below, it is enough to name the path at which to grant it.
    const paths = needing.length === all.length ? [first.grantAt] : [...new Set(needing.map((n) => n.path))];
    const [, id] = /^\/storage\/(.+)/.exec(first.grantAt) ?? [];
    const visible = [...new Set(cluster.view?.storages.map(({ storage }) => storage))].toSorted();
    // Proxmox VE hides a storage from a token without privileges on it, so a wrong name looks the same.
    const mayBeMistyped = id !== undefined && visible.length > 0 && !visible.includes(id);
    const doubt = mayBeMistyped
      ? `storage ${id} may not exist (the token sees ${listed(visible, 20)}); if it does, `
      : '';
    return [
      finding(
        'privilege-missing',
        about,
        `${doubt}the token lacks ${listed(first.privileges)} on ${listed(paths)}, needed to ${first.purpose}`,
        first.byHand?.fix ??
          `${mayBeMistyped ? 'correct the name in the inventory, or ' : ''}grant the missing privileges (asks for the root password):`,
        first.byHand?.commands ?? [grantPrivilegesStep(cluster)],
      ),
    ];
  });
}

/** The command that grants a cluster's token all missing privileges. */
export function grantPrivilegesStep({ name, isOnly }: Pick<ClusterContext, 'name' | 'isOnly'>): Step {
  return proxwarden('init', [], { rights: true, cluster: isOnly ? undefined : name });
}

/** The privileges that the inventory's guests, storages and nodes need. */
function requiredPrivileges(cluster: ClusterContext): RequiredPrivileges[] {
  const { view, facts } = cluster;
  const guarded = cluster.containers.filter((c) => c.isProtected);
  const need = (
    path: string,
    role: Role,
    purpose: string,
    grantAt = path,
    only?: readonly string[],
  ): RequiredPrivileges => ({
    path,
    role,
    privileges: only ?? privilegesOf(role),
    grantAt,
    purpose,
  });
  const found = [
    need('/', 'ProxWardenSee', 'view the cluster, its nodes and its tasks'),
    ...facts.nodes.map((n) =>
      need(`/nodes/${n.name}`, 'ProxWardenSee', 'view the cluster, its nodes and its tasks', '/'),
    ),
  ];
  if (
    view !== null &&
    !view.standalone &&
    isGuardEnforced(view) &&
    guarded.some(
      ({ guest, at }) =>
        guest.failover.returnRisk === 'refused' &&
        guest.failover.identity === 'new-vmid' &&
        guest.failover.autostart === 'pve' &&
        (at === null || !needsNoGuard(guest, view, at)),
    )
  )
    found.push(need('/', 'ProxWardenGuard', 'keep originals stopped when a failed node recovers'));
  for (const { guest, at, isProtected, backups } of [...cluster.containers, ...cluster.incoming]) {
    const vmid = at?.vmid ?? guest.vmid;
    found.push(
      need(
        `/vms/${vmid}`,
        'ProxWarden',
        isProtected ? GUEST_PURPOSE : 'view the guest',
        '/vms',
        isProtected ? undefined : ['VM.Audit'],
      ),
    );
    if (guest.checks.some(({ kind }) => kind === 'agent'))
      found.push({
        ...need(`/vms/${vmid}`, 'ProxWardenVm', 'query the guest agent', '/vms', ['VM.GuestAgent.Audit']),
        ...(Number.parseInt(view?.version ?? '', 10) < 9 ? AGENT_PRIVILEGES_BEFORE_9 : {}),
      });
    // A copy's vmid is in no pool and has no ACL entry, so only privileges propagated from /vms apply.
    const next = `/vms/${nextVmid(guest, at ?? guest, (at?.epoch ?? 0) + 1)}`;
    if (isProtected) found.push(need(next, 'ProxWarden', GUEST_PURPOSE, '/vms'));
    const { vm, devices = [] } = backups[0]?.archived?.config ?? {};
    const removed = devices.filter(
      (device) => isHostUsbDevice(device) || isDeletedFromCopy(device, guest.failover.acceptLoss),
    );
    if (isProtected && vm !== undefined && vm.media.length + removed.length > 0)
      found.push(
        need(next, 'ProxWardenVm', 'remove node-specific media and devices from a copy', '/vms', [
          'VM.Config.CDROM',
          'VM.Config.HWType',
        ]),
      );
    // The checks of its targets report the storages that an incoming guest cannot use.
    if (guest.cluster !== cluster.name) continue;
    found.push(
      ...backupStoragesIn(guest, cluster.name).map((id) =>
        need(`/storage/${id}`, 'ProxWardenStore', 'list, create and read backups'),
      ),
      ...[guest.backup.copy?.from ?? []]
        .flat()
        .map((id) => need(`/storage/${id}`, 'ProxWardenStore', 'list the backups to copy')),
      ...(isProtected
        ? restoreStoragesIn(guest, cluster.name).map((id) =>
            need(`/storage/${id}`, 'ProxWardenStore', 'restore to the storage'),
          )
        : []),
    );
  }
  const mappings = guarded.flatMap(({ backups, guest }) =>
    requiredMappingPaths(backups[0]?.archived?.config.devices ?? [], guest.failover.acceptLoss),
  );
  for (const path of mappings)
    found.push(need(path, 'PVEMappingUser', 'restore guests that use the mapping', '/mapping'));
  const bridges = guarded.flatMap(({ backups, detail }) => [
    ...(backups[0]?.archived?.bridges ?? []),
    ...(detail?.config?.nets ?? []).flatMap(({ bridge }) => bridge ?? []),
  ]);
  for (const bridge of new Set(bridges)) {
    const zone = zoneOf(bridge, cluster);
    const purpose = `connect a copy to ${zone === 'localnetwork' ? 'its network' : `the vnet ${bridge}`}`;
    found.push(need(`/sdn/zones/${zone}/${bridge}`, 'PVESDNUser', purpose, `/sdn/zones/${zone}`));
  }
  return [...new Map(found.map((n) => [`${n.path} ${n.role} ${n.purpose}`, n])).values()];
}

/**
 * A node's own bridges are in the zone localnetwork. A token without privileges on a vnet sees neither the vnet nor its
 * zone.
 */
function zoneOf(bridge: string, { facts, view }: ClusterContext): string {
  const known = (view?.nodes ?? []).flatMap(({ bridges }) => bridges ?? []);
  const isLocal = /^vmbr\d+$/.test(bridge) || known.length === 0 || known.some(({ name }) => name === bridge);
  return facts.vnets?.get(bridge) ?? (isLocal ? 'localnetwork' : 'ZONE');
}

function checkExcessPrivileges(cluster: ClusterContext, about: Subject): DoctorFinding[] {
  const { privileges, tokenId } = cluster.facts;
  if (privileges === null) return [];
  const everywhere = STANDARD_PATHS.flatMap((path) => [...heldAt(privileges, path)]);
  const needed = new Set(requiredPrivileges(cluster).flatMap((need) => need.privileges));
  const more = DANGEROUS_PRIVILEGES.filter((name) => everywhere.includes(name) && !needed.has(name));
  if (more.length === 0) return [];
  return [
    finding(
      'privilege-excess',
      about,
      `the token ${userOf(tokenId) === 'root@pam' ? 'belongs to root@pam and ' : ''}has more privileges than it needs: ${listed(more)}`,
      'use a token from `proxwarden init`, which limits the damage if it is stolen',
    ),
  ];
}
