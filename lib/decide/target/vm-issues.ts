/**
 * Finds problems of a virtual machine's restore, on any node (PROXMOX.md, “Virtual machines”). Unlike a container's copy, one
 * of a virtual machine lacks disks that no backup holds, and only root restores real devices. Pure.
 */
import type { Container } from '../../model/inventory.ts';
import type { ArchivedConfig } from '../../model/guest-config.ts';
import { mappingPath, RANDOM_DEVICE } from '../../model/mappings.ts';
import { listed } from '../../text.ts';
import { targetName } from '../copies/clusters-and-vmids.ts';
import { blocks, loses, type RestoreIssue } from './issue.ts';

type Restored = Pick<Container, 'vmid'> & {
  readonly failover: Pick<Container['failover'], 'acceptLoss'> &
    Partial<Pick<Container['failover'], 'restoreVia' | 'identity'>>;
};

interface Limit {
  readonly what: string;
  readonly fix: string;
}

/** The settings of an inventory entry that work only for containers. */
function limitsOf({ identity, restoreVia }: Partial<Container['failover']>): Limit[] {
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

/** The reason why a copy can't be made in another cluster than `cluster`. */
export function withinCluster({ name }: Pick<Container, 'name'>, cluster: string): Limit {
  return {
    what: 'a virtual machine moves within its cluster only',
    fix: `name nodes of ${cluster} under nodes of ${name}`,
  };
}

/** The settings of a virtual machine's entry that would prevent its failover, or send it to a place where it can't go. */
export function vmLimits(container: Pick<Container, 'name' | 'cluster' | 'nodes' | 'failover'>): Limit[] {
  const { cluster, nodes, failover } = container;
  const elsewhere = nodes.filter((target) => target.cluster !== cluster);
  const { what, fix } = withinCluster(container, cluster);
  return [
    ...limitsOf(failover),
    ...(elsewhere.length === 0
      ? []
      : [{ what: `${what}, not to ${listed(elsewhere.map((target) => targetName(target, cluster)))}`, fix }]),
  ];
}

export function vmIssues({ vmid, failover }: Restored, config: ArchivedConfig): RestoreIssue[] {
  const { mounts, devices, hookscript, vm } = config;
  const accepts = (key: string): boolean => failover.acceptLoss.includes(key);
  const orAccept = (key: string): string => `failover.acceptLoss: [${key}] accepts a copy without it`;
  return [
    ...limitsOf(failover).map(({ what, fix }) => blocks(what, fix)),
    ...(config.template
      ? [blocks('it is a template, and so would its copy be', 'protect a virtual machine made from it')]
      : []),
    ...(vm?.hibernated === true
      ? [
          blocks(
            'it is hibernated, and so can be neither backed up nor stopped',
            `wake it: \`qm resume ${vmid}\``,
          ),
        ]
      : []),
    ...mounts
      .filter(({ backup }) => !backup)
      .map(({ key, kind }) =>
        accepts(key)
          ? loses(`${key} is left out of backups: the copy lacks that disk`, null)
          : kind === 'device'
            ? blocks(`${key} is a passed-through disk, which stays with its node`, orAccept(key))
            : blocks(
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
          loses(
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
    return loses(
      `${key} uses its node's random number generator (${written}): it starts only where there is one, too`,
      null,
    );
  if (mappingPath({ key, path: written }) !== null)
    return loses(
      `${key} uses a resource mapping: it starts only where that names a ${key.startsWith('virtiofs') ? 'folder' : 'device'}`,
      null,
    );
  if (/^(?:serial|parallel)/.test(key))
    return loses(`${key} is a port of its node (${written}): it starts only where there is one, too`, null);
  const what = `${key} is a device of its node (${written}), which only root can restore`;
  const map =
    'make a resource mapping of it (Datacenter, Resource Mappings) with one on each node, and a new backup';
  if (!key.startsWith('usb')) return blocks(what, map);
  return accepted
    ? loses(`${what}: the copy comes up without it`, null)
    : blocks(what, `${map}; ${orAccept}`);
}
