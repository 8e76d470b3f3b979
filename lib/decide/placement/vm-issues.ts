/**
 * Finds the restore problems of a VM that apply on every node (docs/dev/proxmox.md, “Virtual machines”). Unlike a
 * container's copy, a VM's copy lacks the disks that are in no backup, and only root can restore physical devices.
 * Pure.
 */

import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { whyUnsupported } from '../../model/inventory/combinations.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { shellStep } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { configText } from '../../util/text.ts';
import { deviceIssues } from './device-issues.ts';
import {
  blockingIssue,
  issueOfSource,
  lossIssue,
  type RestoreIssue,
  type RestorePrivileges,
} from './issue.ts';
import { backupOmissions, omissionIssue, type Omission } from './omissions.ts';

type RestoredGuest = Pick<ProtectedGuest, 'vmid'> & {
  readonly failover: Pick<ProtectedGuest['failover'], 'acceptLoss'> &
    Partial<Pick<ProtectedGuest['failover'], 'restoreVia' | 'identity' | 'runWithout'>>;
};

interface VmLimitation {
  readonly what: string;
  readonly fix: Advice;
}

/** The settings of an inventory entry that work only for containers. */
export function vmLimitations({ identity, restoreVia }: Partial<ProtectedGuest['failover']>): VmLimitation[] {
  const what = identity === undefined ? null : whyUnsupported({ kind: 'qemu', identity });
  return [
    ...(what === null ? [] : [{ what, fix: 'set failover.identity: new-vmid for this VM' }]),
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
  const { mounts, vm } = config;
  const hookscript = failover.runWithout?.includes('hookscript') === true ? null : config.hookscript;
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
          issueOfSource(
            'the VM is hibernated, so it cannot be backed up or stopped',
            advice`unless another guest has replaced it, run ${shellStep(`qm resume ${vmid}`, 'none')} on its node`,
          ),
        ]
      : []),
    ...mounts
      .filter(({ dumped }) => dumped)
      .map(({ key }) =>
        lossIssue(
          `${key} is a passed-through disk; the copy gets its data on a volume of the same size`,
          null,
        ),
      ),
    ...backupOmissions(config).flatMap((omission) => dataIssue(omission, failover.acceptLoss) ?? []),
    ...deviceIssues(config, failover.acceptLoss, rights),
    ...(hookscript === null && vm?.args == null
      ? []
      : [
          lossIssue(
            `the copy keeps the ${[...(hookscript === null ? [] : [`hookscript ${configText(hookscript)}`]), ...(vm?.args == null ? [] : ['args'])].join(' and ')}, which will run as root on the target node`,
            'check that this works on every target node',
          ),
        ]),
  ];
}

/** What a copy has in place of data that no backup contains; null: nothing, or `deviceIssues` reports it. */
function dataIssue(omission: Omission, acceptLoss: readonly string[]): RestoreIssue | null {
  const { kind, key, source } = omission;
  const issue = (what: string, fix: string | null): RestoreIssue =>
    omissionIssue(omission, acceptLoss, what, fix);
  if (kind === 'volume')
    return issue(
      `${key} is excluded from backups, so the copy lacks that disk`,
      `remove backup=0 from ${key} and create a new backup`,
    );
  if (kind === 'mount') return issue(`${key} is a passed-through disk, which stays with its node`, null);
  if (kind !== 'share' || acceptLoss.includes(key)) return null;
  const found = issue(
    `${key} shares the directory ${configText(source)}, which is not backed up, so the copy gets the target's directory`,
    null,
  );
  return found.fix === null
    ? found
    : {
        ...found,
        fix: `if every target node has the same data there, as with a NAS share, set failover.acceptLoss: [${omission.name}]; for a copy without the share, set failover.acceptLoss: [${key}]`,
      };
}
