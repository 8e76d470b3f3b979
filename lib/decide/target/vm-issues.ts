/**
 * Finds problems of a virtual machine's restore, on any node (PROXMOX.md, “Virtual machines”). Unlike a container's copy, one
 * of a virtual machine lacks disks that no backup holds, and only root restores real devices. Pure.
 */
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { mappingPath, RANDOM_DEVICE } from '../../model/cluster/resource-mappings.ts';
import { blockingIssue, lossIssue, type RestoreIssue } from './issue.ts';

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

export function vmIssues({ vmid, failover }: RestoredGuest, config: ArchivedConfig): RestoreIssue[] {
  const { mounts, devices, hookscript, vm } = config;
  const accepts = (key: string): boolean => failover.acceptLoss.includes(key);
  const orAccept = (key: string): string => `failover.acceptLoss: [${key}] accepts a copy without it`;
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
    ...mounts
      .filter(({ backup }) => !backup)
      .map(({ key, kind }) =>
        accepts(key)
          ? lossIssue(`${key} is left out of backups: the copy lacks that disk`, null)
          : kind === 'device'
            ? blockingIssue(`${key} is a passed-through disk, which stays with its node`, orAccept(key))
            : blockingIssue(
                `${key} is left out of backups: the copy would lack that disk`,
                `take backup=0 off ${key} and make a new backup; ${orAccept(key)}`,
              ),
      ),
    ...devices.map(({ key, path }) =>
      deviceIssue(key, path, { accepted: accepts(key), orAccept: orAccept(key) }),
    ),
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

/** The issue of a stick or a card of its node. A mapping of the cluster names a device on each node. */
function deviceIssue(
  key: string,
  written: string,
  { accepted, orAccept }: { readonly accepted: boolean; readonly orAccept: string },
): RestoreIssue {
  if (written === RANDOM_DEVICE)
    return lossIssue(
      `${key} uses its node's random number generator (${written}): it starts only where there is one, too`,
      null,
    );
  if (mappingPath({ key, path: written }) !== null)
    return lossIssue(
      `${key} uses a resource mapping: it starts only where that names a ${key.startsWith('virtiofs') ? 'folder' : 'device'}`,
      null,
    );
  if (/^(?:serial|parallel)/.test(key))
    return lossIssue(
      `${key} is a port of its node (${written}): it starts only where there is one, too`,
      null,
    );
  const what = `${key} is a device of its node (${written}), which only root can restore`;
  const map =
    'make a resource mapping of it (Datacenter, Resource Mappings) with one on each node, and a new backup';
  if (!key.startsWith('usb')) return blockingIssue(what, map);
  return accepted
    ? lossIssue(`${what}: the copy comes up without it`, null)
    : blockingIssue(what, `${map}; ${orAccept}`);
}
