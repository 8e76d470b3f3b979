/** Turns a surveyed cluster into an inventory file: which guests, which targets, which storages. Pure. */

import { isIP } from 'node:net';
import { mayBeBackupLock } from '../../../../model/cluster/backup-lock.ts';
import { guestLabel, storedKind } from '../../../../model/cluster/guest-kind.ts';
import { roleOf } from '../../../../model/copies/guest-role.ts';
import { STATUS_ONLY_TEXT } from '../../../../model/inventory/status-only-check.ts';
import { plainText } from '../../../../util/text.ts';
import type {
  Draft,
  DraftGuest,
  ProposedCheck,
  StorageChoice,
  SurveyedCluster,
  SurveyedGuest,
} from './draft.ts';
import { isValidName, chooseGuestNames, explicitVmidPools } from './names.ts';

/** Why a guest is excluded from the file, or null. */
export function exclusionReason(guest: Omit<SurveyedGuest, 'checks' | 'addresses'>): string | null {
  if (guest.template) return 'it is a template';
  if (roleOf(guest) !== 'other') return 'it is a copy created by ProxWarden';
  if (guest.vmidOf !== undefined)
    return `its vmid is the original vmid of ${plainText(guest.vmidOf)}; to protect it, restore it under another vmid`;
  if (guest.managedByHa)
    return 'it is managed by Proxmox VE HA; to protect it with ProxWarden, remove it from HA first';
  if (guest.problem !== null)
    return `its configuration could not be read (${guest.problem}); run init again when its node responds, or add it manually`;
  if (guest.lock !== null && !mayBeBackupLock(guest.lock))
    return `it is locked (${guest.lock}); run init again later, or add it manually`;
  if (!isValidName('node', guest.node)) return 'the name of its node is not valid in an inventory';
  return null;
}

export interface DraftOptions extends Pick<
  Draft,
  'cluster' | 'date' | 'endpoints' | 'token' | 'tls' | 'pinned' | 'backupStorage' | 'restoreStorage'
> {
  /** Names that guests have in other files of the inventory. */
  readonly taken: readonly string[];
  /** Nodes outside of the cluster that may take its guests: `pve1/pve1`. */
  readonly others?: readonly string[] | undefined;
}

/** Builds the whole file's content. Its guests are in the order of their vmids. */
export function buildDraft(
  surveyed: SurveyedCluster,
  { taken, others = [], ...options }: DraftOptions,
): Draft {
  const { containers, leftOut } = chooseGuests(surveyed, taken, others, options.backupStorage);
  return {
    ...options,
    standalone: surveyed.cluster === null,
    canaries: surveyed.canaries,
    nodes: writableNodes(surveyed),
    lacksThirdVote: surveyed.lacksThirdVote ?? false,
    containers,
    leftOut,
  };
}

function writableNodes({ nodes }: Pick<SurveyedCluster, 'nodes'>): string[] {
  // Proxmox VE lists them in a different order each time.
  return [...new Set(nodes.map(({ name }) => name))]
    .filter((name) => isValidName('node', name))
    .toSorted(byNodeName);
}

/** The cluster's name, or that of the stand-alone node. */
export function clusterNameOf({ cluster, nodes }: Pick<SurveyedCluster, 'cluster' | 'nodes'>): string {
  const name = cluster ?? nodes[0]?.name ?? '';
  return isValidName('cluster', name) ? name : 'home';
}

function chooseGuests(
  surveyed: SurveyedCluster,
  names: readonly string[],
  others: readonly string[],
  { storage, further = [] }: StorageChoice,
): Pick<Draft, 'containers' | 'leftOut'> {
  const whyNot = (guest: SurveyedGuest): string | null => {
    const served = [storage, ...further].find((id) => guest.serves?.includes(id));
    return (
      exclusionReason(guest) ??
      (served === undefined
        ? null
        : `it is the server of ${served}, so it cannot be restored from that storage; add it manually with another backup.storage`)
    );
  };
  const sorted = surveyed.guests.toSorted((a, b) => a.vmid - b.vmid);
  const included = sorted.filter((guest) => whyNot(guest) === null);
  const nameOf = chooseGuestNames(included, names);
  const pools = explicitVmidPools(
    included.map(({ vmid }) => vmid),
    // ProxWarden's copies may have vmids derived from their original's.
    surveyed.vmids.filter(
      (vmid) => !surveyed.guests.some((guest) => guest.vmid === vmid && roleOf(guest) === 'copy'),
    ),
  );
  const nodes = writableNodes(surveyed);
  return {
    containers: included.map((guest) => draftGuest(guest, { nameOf, pools, nodes, others })),
    leftOut: sorted.flatMap((guest) => {
      const why = whyNot(guest);
      return why === null ? [] : [`${guest.vmid} ${plainText(guest.hostname)}: ${why}`];
    }),
  };
}

/** The guest's home node comes last: after a failover it may be the only target left. Empty: there is no other node. */
export function targetsOf(home: string, nodes: readonly string[], others: readonly string[] = []): string[] {
  const targets = [...nodes.filter((node) => node !== home).toSorted(byNodeName), ...others];
  return targets.length === 0 ? [] : [...targets, home];
}

function byNodeName(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}

function draftGuest(
  guest: SurveyedGuest,
  options: {
    nameOf: ReadonlyMap<number, string>;
    pools: ReadonlyMap<number, number[]>;
    nodes: readonly string[];
    others: readonly string[];
  },
): DraftGuest {
  const targets = targetsOf(guest.node, options.nodes, options.others);
  const checks = checksOf(guest);
  const mode = !guest.running || checks.length === 0 ? 'off' : targets.length === 0 ? 'observe' : null;
  return {
    name: options.nameOf.get(guest.vmid) ?? `ct-${guest.vmid}`,
    vmid: guest.vmid,
    // Guests without an order start last, and have the default priority of 100. A failover orders equal ones itself.
    priority:
      guest.bootOrder === undefined || guest.bootOrder >= 100 ? undefined : Math.max(guest.bootOrder, 1),
    ...storedKind(guest),
    node: guest.node,
    mode,
    nodes: targets,
    checks,
    vmids: options.pools.get(guest.vmid) ?? [],
    remarks: remarksOf(guest, mode, targets),
  };
}

/** The proposed check if no service responds but the guest agent does, which proves more than ssh or a ping. */
export const AGENT_CHECK: ProposedCheck = {
  check: { agent: 'ping' },
  review: 'the guest agent only shows that the system is running; add a check for the port of the service',
};

/**
 * The proposed check for a VM that responds to nothing. It may have a firewall, as Windows does, or no known address.
 */
export const RUNS_CHECK: ProposedCheck = {
  check: { runs: true },
  review: `${STATUS_ONLY_TEXT}; add a check for a port if possible`,
};

/** The checks that the survey found; else a ping, which every host should answer. */
export function checksOf(guest: SurveyedGuest): readonly ProposedCheck[] {
  if (guest.checks.length > 0) return guest.checks;
  const [address] = usableAddresses(guest);
  if (address === undefined)
    return guest.type !== 'qemu' || !guest.running
      ? []
      : [guest.silentAgent === null ? AGENT_CHECK : RUNS_CHECK];
  const review = guest.running
    ? 'a ping only shows that the guest is running; add a check for its service'
    : 'the guest was stopped, so its ports are unknown; add a check for its service';
  return [{ check: { ping: address }, review }];
}

/** IPv4 addresses come first, since operators usually use those. */
export function usableAddresses(guest: Pick<SurveyedGuest, 'addresses'>): string[] {
  return guest.addresses
    .filter((address) => isIP(address) !== 0)
    .toSorted((a, b) => Number(isIP(a) === 6) - Number(isIP(b) === 6));
}

/** A later `init` finds such entries by this comment. Never reword it. */
export const STOPPED_REMARK = 'REVIEW: this guest was not running; remove `mode: off` to protect it';

function remarksOf(
  guest: SurveyedGuest,
  mode: DraftGuest['mode'],
  targets: readonly string[],
): readonly string[] {
  const addresses = usableAddresses(guest);
  const where = addresses.length === 0 ? '' : `, ${addresses.slice(0, 3).join(', ')}`;
  const remarks = [`${guest.hostname === '' ? guestLabel(guest) : guest.hostname} on ${guest.node}${where}`];
  if (guest.dynamic && addresses.length > 0)
    remarks.push('REVIEW: this guest uses DHCP; reserve the address for its MAC address, which copies keep');
  else if (guest.silentAgent === null)
    remarks.push(
      'REVIEW: if this guest uses DHCP, reserve the address for its MAC address, which copies keep',
    );
  if (!guest.running) remarks.push(STOPPED_REMARK);
  else if (addresses.length === 0 && guest.type === 'qemu' && guest.silentAgent !== null)
    remarks.push(
      `REVIEW: the address of this VM is unknown, because the guest agent is not available (${guest.silentAgent ?? 'none'}).`,
      'Install qemu-guest-agent in the VM, enable it in the VM options, and replace `runs: true` with `agent: ping`.',
    );
  else if (addresses.length === 0 && guest.type !== 'qemu')
    remarks.push('REVIEW: the address of this guest is unknown; add checks and remove `mode: off`');
  if (mode === 'observe')
    remarks.push(
      'Only monitored, because there is no target node. To add another stand-alone node, run `proxwarden init` again.',
    );
  if (!guest.onboot && targets.length > 0) remarks.push('This guest does not start at boot (onboot=0).');
  return remarks;
}
