/**
 * Chooses how the rehearsal guest is created: from the smallest container backup that can be restored alongside the
 * running guests. If there is none but there is a VM, a new VM is created.
 */

import type { NodeRef } from '../../../act/fence/confirm.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { usableBackup } from '../../../act/operation/current-copy.ts';
import { volidInCluster } from '../../../decide/copies/clusters-and-vmids.ts';
import { copiesOf } from '../../../decide/copies/find-copies.ts';
import { UNKNOWN_PRIVILEGES } from '../../../decide/placement/guest-issues.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { PveApi } from '../../../pve/api.ts';
import { FailedError, messageOf, rethrowUnlessExpected } from '../../../util/errors.ts';
import type { DrillPlan } from '../../drill/act/plan.ts';
import { testCopyOf } from '../../drill/decide/test-copy.ts';
import { rehearsalGuest, rehearsalNets } from '../decide/guest.ts';
import { planRehearsalVm, type RehearsalVmPlan } from './vm.ts';

/** How many containers are examined in detail. */
const MAX_CANDIDATES = 5;

/**
 * The cluster's containers with the least disk usage, smallest first, then one VM (preferably on the node) as the model
 * for a new one. Throws FailedError if no guest is protected.
 */
export async function smallestGuests(
  { inventory, state, signal }: ActContext,
  api: PveApi,
  { cluster, node }: NodeRef,
): Promise<readonly ProtectedGuest[]> {
  const { guests } = await api.resources({ signal });
  const { containers } = state.read();
  const guestOf = ({ name, vmid }: ProtectedGuest) =>
    guests.find((guest) => guest.vmid === (containers[name]?.current?.vmid ?? vmid));
  const usedBy = (guest: ProtectedGuest): number => guestOf(guest)?.diskUsed ?? Infinity;
  const isHere = (guest: ProtectedGuest): number => Number(guestOf(guest)?.node === node);
  const all = Object.values(inventory.guests).filter(
    (guest) => guest.cluster === cluster && guest.mode === 'protect',
  );
  if (all.length === 0)
    throw new FailedError(
      `cluster ${cluster} has no protected guest to use as a model for the rehearsal's test guest`,
      { hint: 'set `mode: protect` for a guest, or run `proxwarden init` to add guests' },
    );
  const machines = all.filter((guest) => guestOf(guest)?.type === 'qemu');
  return [
    ...all
      .filter((guest) => !machines.includes(guest))
      .toSorted((a, b) => usedBy(a) - usedBy(b) || (a.name < b.name ? -1 : 1))
      .slice(0, MAX_CANDIDATES),
    ...machines.toSorted((a, b) => isHere(b) - isHere(a)).slice(0, 1),
  ];
}

/** Throws FailedError when none of them has a suitable backup, and none is a virtual machine. */
export async function planRehearsalGuest(
  context: ActContext,
  {
    api,
    place: { cluster, node },
    small,
    observation,
    vmids,
  }: {
    readonly api: PveApi;
    readonly place: NodeRef;
    readonly small: readonly ProtectedGuest[];
    readonly observation: Observation;
    readonly vmids: readonly number[];
  },
): Promise<DrillPlan | RehearsalVmPlan> {
  const view = observation.clusters[cluster];
  const peer = context.inventory.clusters[cluster]?.pair?.peer;
  const others = (view?.nodes ?? []).flatMap(({ name }) => (name === node ? [] : [{ cluster, node: name }]));
  const nodes = peer === undefined ? others : [peer];
  const reasons: string[] = [];
  for (const like of small)
    try {
      const { current } = copiesOf(like, observation, context.state.read().containers[like.name]);
      if (current === null) continue;
      if (peer !== undefined && like.elsewhere[peer.cluster] === undefined) {
        reasons.push(`${like.name}: its nodes do not include ${peer.cluster}/${peer.node}`);
        continue;
      }
      if (current.type === 'qemu')
        return await planRehearsalVm(context, api, { like, current, view, node, vmids, nodes });
      // Nobody needs the data in it, so the backup may be of any age.
      const withoutAgeLimit = { ...like, backup: { ...like.backup, maxAgeMs: Number.MAX_SAFE_INTEGER } };
      const backup = usableBackup(context, {
        guest: withoutAgeLimit,
        current,
        observation,
        named: undefined,
      });
      const { config = null } = backup.archived ?? {};
      if (config === null) continue;
      const { guest, bars, without } = testCopyOf(like, config, view ?? UNKNOWN_PRIVILEGES);
      const volid = volidInCluster(like, cluster, backup.volid);
      const nets = rehearsalNets(await api.nets(node, { volid }, { signal: context.signal }));
      if (bars[0] !== undefined) reasons.push(`${like.name}: ${bars[0].what}`);
      else if (Object.keys(nets).length === 0) reasons.push(`${like.name}: no network interface`);
      else
        return {
          guest: rehearsalGuest(guest, { cluster, vmids, nodes }),
          backup,
          volid,
          copy: { cluster, node, vmid: vmids[0] ?? 0, epoch: 0 },
          nets,
          without,
          standby: undefined,
        };
    } catch (error) {
      rethrowUnlessExpected(error, context.signal);
      reasons.push(messageOf(error));
    }
  throw new FailedError(`no backup is suitable for creating the test container: ${reasons.join('; ')}`, {
    hint: 'run `proxwarden backup NAME` to create one',
  });
}
