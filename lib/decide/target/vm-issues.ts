/**
 * Finds the restore problems of a VM that apply on every node (PROXMOX.md, “Virtual machines”). Unlike a container's
 * copy, a VM's copy lacks the disks that are in no backup, and only root can restore physical devices. Pure.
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
            fix: 'set failover.identity: new-vmid for it',
          },
        ]
      : []),
    ...(restoreVia === 'shell'
      ? [
          {
            what: 'failover.restoreVia: shell is for containers only',
            fix: 'set failover.restoreVia: api for it',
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
            'it is a template, and so would its copy be',
            'protect a virtual machine made from it',
          ),
        ]
      : []),
    ...(vm?.hibernated === true
      ? [
          blockingIssue(
            'it is hibernated, and so can be neither backed up nor stopped',
            `wake it: \`qm resume ${vmid}\``,
          ),
        ]
      : []),
    ...mounts.filter(({ backup }) => !backup).map((disk) => diskIssue(disk, failover.acceptLoss)),
    ...deviceIssues(devices, failover.acceptLoss, rights),
    ...(hookscript === null && vm?.args == null
      ? []
      : [
          lossIssue(
            `its ${[...(hookscript === null ? [] : [`hookscript ${hookscript}`]), ...(vm?.args == null ? [] : ['args'])].join(' and ')} come along and run as root on the other node, too`,
            'look whether they suit every node of its list',
          ),
        ]),
  ];
}

/** The issue of a disk that is excluded from backups, or passed through. */
function diskIssue({ key, kind, dumped }: Mount, acceptLoss: readonly string[]): RestoreIssue {
  if (dumped)
    return lossIssue(
      `${key} is a passed-through disk: the copy gets its data on a volume of the same size`,
      null,
    );
  if (acceptLoss.includes(key))
    return lossIssue(`${key} is left out of backups: the copy lacks that disk`, null);
  return kind === 'device'
    ? blockingIssue(`${key} is a passed-through disk, which stays with its node`, acceptLossHint(key))
    : blockingIssue(
        `${key} is left out of backups: the copy would lack that disk`,
        `take backup=0 off ${key} and make a new backup; ${acceptLossHint(key)}`,
      );
}
