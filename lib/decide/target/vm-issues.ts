/**
 * Finds the restore problems of a VM that apply on every node (docs/proxmox.md, “Virtual machines”). Unlike a
 * container's copy, a VM's copy lacks the disks that are in no backup, and only root can restore physical devices.
 * Pure.
 */
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { ArchivedConfig, Mount } from '../../model/cluster/guest-config.ts';
import { acceptLossHint, deviceIssues } from './device-issues.ts';
import { blockingIssue, lossIssue, type RestoreIssue, type RestorePrivileges } from './issue.ts';

type RestoredGuest = Pick<ProtectedGuest, 'vmid'> & {
  readonly failover: Pick<ProtectedGuest['failover'], 'acceptLoss'> &
    Partial<Pick<ProtectedGuest['failover'], 'restoreVia' | 'identity'>>;
};

interface VmLimitation {
  readonly what: string;
  readonly fix: string;
}

/** The settings of an inventory entry that work only for containers. */
export function vmLimitations({ identity, restoreVia }: Partial<ProtectedGuest['failover']>): VmLimitation[] {
  return [
    ...(identity === 'same-vmid'
      ? [
          {
            what: 'failover.identity: same-vmid is for containers only',
            fix: 'set failover.identity: new-vmid for this VM',
          },
        ]
      : []),
    ...(restoreVia === 'shell'
      ? [
          {
            what: 'failover.restoreVia: shell is for containers only',
            fix: 'set failover.restoreVia: api for this VM',
          },
        ]
      : []),
  ];
}

export function vmIssues(
  { vmid, failover }: RestoredGuest,
  config: ArchivedConfig,
  rights: RestorePrivileges,
): RestoreIssue[] {
  const { mounts, devices, hookscript, vm } = config;
  return [
    ...vmLimitations(failover).map(({ what, fix }) => blockingIssue(what, fix)),
    ...(config.template
      ? [
          blockingIssue(
            'the guest is a template, which cannot be started',
            'protect a VM that was created from the template',
          ),
        ]
      : []),
    ...(vm?.hibernated === true
      ? [
          blockingIssue(
            'the VM is hibernated, so it cannot be backed up or stopped',
            `run \`qm resume ${vmid}\` on its node`,
          ),
        ]
      : []),
    ...mounts.filter(({ backup }) => !backup).map((disk) => diskIssue(disk, failover.acceptLoss)),
    ...deviceIssues(devices, failover.acceptLoss, rights),
    ...(hookscript === null && vm?.args == null
      ? []
      : [
          lossIssue(
            `the copy keeps the ${[...(hookscript === null ? [] : [`hookscript ${hookscript}`]), ...(vm?.args == null ? [] : ['args'])].join(' and ')}, which will run as root on the target node`,
            'check that this works on every target node',
          ),
        ]),
  ];
}

/** The issue of a disk that is excluded from backups, or passed through. */
function diskIssue({ key, kind, dumped }: Mount, acceptLoss: readonly string[]): RestoreIssue {
  if (dumped)
    return lossIssue(
      `${key} is a passed-through disk; the copy gets its data on a volume of the same size`,
      null,
    );
  if (acceptLoss.includes(key))
    return lossIssue(`${key} is excluded from backups, so the copy lacks that disk`, null);
  return kind === 'device'
    ? blockingIssue(`${key} is a passed-through disk, which stays with its node`, acceptLossHint(key))
    : blockingIssue(
        `${key} is excluded from backups, so the copy would lack that disk`,
        `remove backup=0 from ${key} and create a new backup; or ${acceptLossHint(key)}`,
      );
}
