/**
 * Finds a guest's restore problems before anything is stopped for the restore. Pure. Proxmox behaviour that is not in
 * the recordings is taken from its source (pve-container: API2/LXC.pm, LXC/Create.pm), unmeasured.
 */

import { keyRule } from '../../model/cluster/config-keys.ts';
import type { ArchivedConfig, Mount } from '../../model/cluster/guest-config.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { StorageView } from '../../model/cluster/storage.ts';
import { roleInView } from '../../model/copies/guest-role.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { shellStep, toRun } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { configText, shellWord } from '../../util/text.ts';
import type { Claims } from '../space/claims.ts';
import { restoresAsRoot } from './host-settings.ts';
import {
  blockingIssue,
  GRANT_SYS_MODIFY,
  issueOfSource,
  lossIssue,
  type RestoreIssue,
  type RestorePrivileges,
  type RestoreTarget,
  USE_ROOT_SHELL,
} from './issue.ts';
import { explicitMounts, mountValue } from './mounts.ts';
import { backupOmissions, isDiskDevice, omissionIssue, type Omission } from './omissions.ts';
import { vmIssues } from './vm-issues.ts';

/** The facts about one node of a view. `reserved`: bytes reserved there for other copies. */
export function restoreTarget(
  view: ClusterView,
  node: string,
  reserved: {
    readonly memory: number;
    readonly memoryUsed: number;
    readonly disk: (storage: StorageView) => Claims;
    readonly devices?: RestoreTarget['reservedDevices'];
  } = { memory: 0, memoryUsed: 0, disk: () => ({ size: 0, need: 0 }) },
): RestoreTarget {
  const seen = view.nodes.find((n) => n.name === node);
  const plus = (used: number | null, more: number): number | null => (used === null ? null : used + more);
  return {
    node,
    storages: view.storages.filter((s) => s.node === node).map((s) => ({ ...s, promised: reserved.disk(s) })),
    bridges: seen?.bridges ?? null,
    memory: {
      total: seen?.memTotal ?? null,
      used: plus(seen?.memUsed ?? null, reserved.memory),
      promised: reserved.memory,
      held: committedMemory(view, node) + reserved.memoryUsed,
    },
    machine: seen?.machine ?? null,
    machines: seen?.machines ?? null,
    flags: seen?.flags ?? null,
    cpus: seen?.cpus,
    swapBytes: seen?.swapBytes,
    mappings: seen?.mappings,
    reservedDevices: reserved.devices,
    snippets: seen?.snippets,
    paths: seen?.paths,
    mayChangeCores: view.mayChangeCores,
    peers: view.nodes.filter(({ name }) => name !== node),
    mappingGrants: view.mappingGrants,
    maySysModify: view.maySysModify,
    mayNameDisks: view.mayNameDisks,
  };
}

/** Memory that Proxmox VE itself needs to run. */
const SYSTEM_BYTES = 1024 ** 3;

/**
 * Memory that cannot be reclaimed. Most of a node's used memory may be cache (ZFS takes half of the total), so only its
 * guests count. A test copy is stopped as soon as a failover starts, so it must not prevent one.
 */
function committedMemory(view: ClusterView, name: string): number {
  const { nodes, guests } = view;
  const here = guests.filter(
    (guest) => guest.node === name && guest.status === 'running' && roleInView(view, guest) !== 'test',
  );
  const guestsUse = here.reduce((sum, { memUsed }) => sum + (memUsed ?? 0), SYSTEM_BYTES);
  return Math.min(guestsUse, nodes.find((n) => n.name === name)?.memUsed ?? guestsUse);
}

/** The token's privileges have not been read, so they block nothing. */
export const UNKNOWN_PRIVILEGES: RestorePrivileges = { maySysModify: null, mayNameDisks: null };

/**
 * The parts of an inventory entry that the guest's own issues depend on. `vmid`: that of the current copy, which is the
 * one that an operator must fix.
 */
type RestoredGuest = Pick<ProtectedGuest, 'vmid'> & {
  readonly failover: Pick<
    ProtectedGuest['failover'],
    'restoreVia' | 'acceptLoss' | 'shares' | 'runWithout' | 'restoreStorage' | 'mountStorage'
  >;
};

const GRANT_DISKS = advice`${toRun(shellStep('pveum role modify ProxWarden --append 1 --privs VM.Config.Disk', 'accept-risk'))} on a node`;

/** The guest's own issues, which apply on every node. */
export function guestIssues(
  guest: RestoredGuest,
  archived: ArchivedConfig,
  rights: RestorePrivileges,
): RestoreIssue[] {
  if (archived.vm !== undefined) return vmIssues(guest, archived, rights);
  const token = !restoresAsRoot(guest.failover, archived);
  return [
    ...(archived.template
      ? [
          blockingIssue(
            'the guest is a template, which cannot be started',
            'protect a container that was created from the template',
          ),
        ]
      : []),
    ...(archived.privileged && token && rights.maySysModify === false
      ? [
          blockingIssue(
            'the container is privileged, and the token needs Sys.Modify on / to restore it',
            advice`${USE_ROOT_SHELL}, or ${GRANT_SYS_MODIFY}`,
          ),
        ]
      : []),
    ...(token && rights.mayNameDisks === false && namesDisks(guest, archived)
      ? [
          blockingIssue(
            'the restore must specify the disks individually, for which the token needs VM.Config.Disk on /vms',
            advice`${GRANT_DISKS}, or restore all disks to one storage`,
          ),
        ]
      : []),
    ...archived.mounts.flatMap((mount) => mountIssues(guest, mount)),
    ...backupOmissions(archived).flatMap((omission) => dataIssue(guest, archived, omission) ?? []),
    ...rawIssues(guest, archived, token),
  ];
}

/** Whether the restore call names mount points. A bind mount is reported as a separate issue. */
function namesDisks({ failover }: RestoredGuest, archived: ArchivedConfig): boolean {
  const barred = archived.mounts.some(
    ({ key, kind }) =>
      kind !== 'volume' && ![...failover.acceptLoss, ...(failover.runWithout ?? [])].includes(key),
  );
  return !barred && explicitMounts(failover, archived) !== null;
}

function mountIssues({ vmid }: RestoredGuest, mount: Mount): RestoreIssue[] {
  if (mount.kind === 'volume' && mount.bytes === null)
    return [
      issueOfSource(
        `${mountName(mount)} has no size in the config, so Proxmox VE cannot recreate the disk`,
        advice`run ${shellStep(`pct rescan --vmid ${vmid}`, 'none')} on its node, then create a new backup`,
      ),
    ];
  return mount.kind !== 'volume' && mount.key === 'rootfs'
    ? [
        issueOfSource(
          `the root disk is ${hostMountText(mount)}, which Proxmox VE does not restore`,
          'move the root disk to a storage',
        ),
      ]
    : [];
}

function mountName({ key, path }: Mount): string {
  return key === 'rootfs' ? key : `${key} (${configText(path)})`;
}

function hostMountText({ kind, source }: Mount): string {
  return kind === 'device'
    ? `the node's device ${configText(source)}`
    : `a bind mount of the node's ${configText(source)}`;
}

/** What a copy has in place of data that no backup contains; null: it lacks nothing that the original uses. */
function dataIssue(
  guest: RestoredGuest,
  { mounts }: ArchivedConfig,
  omission: Omission,
): RestoreIssue | null {
  const { kind, key, source } = omission;
  const { acceptLoss, restoreVia, shares = {}, runWithout = [] } = guest.failover;
  const name = kind === 'raw-mount' ? source : key;
  const isHostPath = kind !== 'volume' && kind !== 'path' && source.startsWith('/');
  const isDropped = isHostPath && runWithout.includes(name);
  // These are checked on each target (fit.ts).
  if (restoreVia !== 'api' && (isDropped || (isHostPath && Object.hasOwn(shares, source)))) return null;
  if (isDropped && kind !== 'device')
    return lossIssue(`the copy runs without the node's ${configText(source)} (${key})`, null);
  // `shared=1` declares that every node has the directory, and a restore by root shell keeps the bind mount.
  const isShared = mounts.some(
    (each) => each.key === key && each.kind === 'bind' && each.options['shared'] === '1',
  );
  if (restoreVia === 'auto' && isHostPath && !isShared && !acceptLoss.includes(omission.name))
    return {
      ...blockingIssue(
        `${key} uses the node's ${configText(source)}, which is not backed up`,
        advice`if ${configText(source)} is a network share, add it to failover.shares (${proxwarden('init', [], { 'keep-shares': true })}); for a copy without it, set failover.runWithout: [${configText(name)}]`,
      ),
      fixWithoutNode: `if ${configText(source)} is a network share, add it to failover.shares; for a copy without it, set failover.runWithout: [${configText(name)}]`,
      omits: omission.name,
    };
  return missingDataIssue(guest, omission, { mount: mounts.find((each) => each.key === key), isShared });
}

/** The issue by the kind of the omitted data, if neither failover.shares nor failover.runWithout covers it. */
function missingDataIssue(
  guest: RestoredGuest,
  omission: Omission,
  { mount, isShared }: { readonly mount: Mount | undefined; readonly isShared: boolean },
): RestoreIssue | null {
  const { kind, key, source, by = '' } = omission;
  const { acceptLoss, restoreVia } = guest.failover;
  const issue = (what: string, fix: Advice): RestoreIssue => omissionIssue(omission, acceptLoss, what, fix);
  if (kind === 'path')
    return issue(
      `${by} excludes ${configText(source)} from every backup, so the copy lacks that data`,
      'remove the path from exclude-path there and create a new backup',
    );
  if (kind === 'device')
    return issue(
      `${key} is the node's disk ${configText(source)}, which is not backed up; ${hostPathText(source)}`,
      `provide the same data at ${configText(source)} on every target node`,
    );
  if (kind === 'raw-mount')
    return restoreVia === 'api'
      ? issue(
          `the raw line ${key} mounts ${configText(source)}, which is not backed up and which a token cannot restore, so the copy starts without it`,
          USE_ROOT_SHELL,
        )
      : issue(
          `the raw line ${key} mounts ${configText(source)}, which is not backed up; ${hostPathText(source)}`,
          'provide the same data at that path on every target node',
        );
  if (mount === undefined || key === 'rootfs') return null;
  if (kind === 'volume')
    return issue(
      `${mountName(mount)} is excluded from backups, so the copy gets an empty disk there`,
      `set backup=1 on ${key} and create a new backup`,
    );
  const marked = mountValue({ ...mount, options: { ...mount.options, shared: '1' } }, '');
  const share = advice`if every target node has the same data at ${configText(source)}, as with a NAS share, run ${shellStep(`pct set ${guest.vmid} --${key} ${shellWord(marked)}`, 'accept-risk')} on its node`;
  const what = `${mountName(mount)} is ${hostMountText(mount)}, which is not backed up`;
  if (restoreVia === 'api')
    return {
      ...issue(
        `${what} and which a token cannot restore${acceptLoss.includes(key) ? ', so the copy starts without it' : ''}`,
        mount.kind === 'bind' && !isShared
          ? advice`if ${configText(source)} is a network share, run ${proxwarden('init', [], { 'root-shell': true, 'keep-shares': true })}`
          : USE_ROOT_SHELL,
      ),
      // `init` finds shares on the guest's node. A restore without the mount names the other disks.
      ...(isShared
        ? {}
        : {
            fixWithoutNode: advice`for a copy without it, set failover.acceptLoss: [${key}], and ${GRANT_DISKS}`,
          }),
    };
  if (isShared) return null;
  const provide = `provide the same data at ${configText(source)} on every target node`;
  return {
    ...issue(
      `${what}; ${hostPathText(source)}`,
      mount.kind === 'bind' ? advice`${share} and create a new backup` : provide,
    ),
    fixWithoutNode: `${provide}, and set failover.acceptLoss: [${key}]`,
  };
}

/** Issues of raw lines: a restore by token drops them with a warning (`WARNINGS: 1`), one by root keeps them. */
function rawIssues(guest: RestoredGuest, { raw }: ArchivedConfig, token: boolean): RestoreIssue[] {
  const found: RestoreIssue[] = [];
  const program = raw.filter(({ key, value }) => keyRule('lxc', key)?.startsProgram?.test(value) === false);
  if (token && program.length > 0 && !guest.failover.acceptLoss.includes('lxc.init'))
    found.push(
      blockingIssue(
        `a token does not restore ${program.map(({ key }) => key).join(', ')}, so the copy would start its program as root in /`,
        advice`${USE_ROOT_SHELL}; or set failover.acceptLoss: [lxc.init] to accept a copy without these lines`,
      ),
    );
  const names = [...new Set(raw.map(({ key }) => key))];
  if (token && names.length > 0)
    found.push(
      lossIssue(
        `${names.length === 1 ? 'the raw line' : 'the raw lines'} ${names.join(', ')} ${names.length === 1 ? 'is' : 'are'} dropped in a restore with a token`,
        advice`to keep raw lines, ${USE_ROOT_SHELL}`,
      ),
    );
  return found;
}

/** Explains which file or disk a copy gets for the same path on another node. */
function hostPathText(path: string): string {
  if (isDiskDevice(path))
    return 'the copy gets the disk with that name on the target node, and may write to it';
  return path.startsWith('/')
    ? 'the copy gets the data at that path on the target node'
    : 'the target node mounts it again';
}
