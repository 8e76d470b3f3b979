/**
 * Finds the standbys that a failover can start instead of restoring a backup, and explains why others are unusable.
 * Pure.
 */

import { guestLabel, storedKind } from '../../model/cluster/guest-kind.ts';
import { detailOf } from '../../model/cluster/guest-lookup.ts';
import { isSmbiosUuid } from '../../model/cluster/nets.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { storageOf, vmidOfVolid } from '../../model/cluster/volid.ts';
import { standbyVmids, type ObservedStandby } from '../../model/copies/standby.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { macMismatch } from '../backups/identity.ts';
import { copyName } from '../copies/names.ts';
import { standbyModification } from './modified.ts';

export interface StandbyChoice {
  /** Usable standbys, the one with the newest data first. */
  readonly ready: readonly ObservedStandby[];
  readonly unused: readonly { readonly what: string; readonly why: string }[];
}

/** `macs`: the guest's MAC addresses. */
export function usableStandbys(
  { name, vmid, cluster, standby: settings }: ProtectedGuest,
  { clusters }: Pick<Observation, 'clusters'>,
  macs: readonly string[],
): StandbyChoice {
  if (settings === undefined) return { ready: [], unused: [] };
  const { target } = settings;
  const view = clusters[target.cluster];
  const found = (view?.standbys ?? []).filter(
    (candidate) => candidate.container === name && candidate.node === target.node,
  );
  if (found.length === 0)
    return { ready: [], unused: [{ what: 'a standby', why: whyNoStandby(view, target, vmid) }] };
  const checked = found.map((standby) => ({ standby, why: whyStandbyUnusable(standby, macs) }));
  return {
    ready: checked.flatMap(({ standby, why }) => (why === null ? [standby] : [])).toSorted(newestFirst),
    unused: checked.flatMap(({ standby, why }) =>
      why === null ? [] : [{ what: standbyName(standby, cluster), why }],
    ),
  };
}

export function standbyName(standby: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>, home: string): string {
  return `the standby ${copyName(standby, home)}`;
}

function newestFirst(a: ObservedStandby, b: ObservedStandby): number {
  return b.backupAt - a.backupAt || b.at - a.at;
}

function whyNoStandby(view: ClusterView | undefined, { node }: Target, vmid: number): string {
  if (view === undefined || !apiResponds(view, node)) return `${node} does not respond`;
  const unread = view.guests.find(
    (each) => each.node === node && standbyVmids(vmid).includes(each.vmid) && !detailOf(view, each),
  );
  return unread === undefined
    ? `there is none on ${node} yet`
    : `${guestLabel(unread)} on ${node} cannot be read`;
}

/**
 * Why the standby cannot be started instead of restoring its backup; null: it can. `macs`: the guest's MAC addresses.
 */
export function whyStandbyUnusable(standby: ObservedStandby, macs: readonly string[]): string | null {
  const { lock, nets } = standby;
  const locked = lock === null ? null : `it is locked (${lock})`;
  return standbyModification({ standby, protection: false }) ?? locked ?? netsMismatch(nets, macs);
}

/**
 * Why the interfaces don't belong to the guest with these MAC addresses; null: they do, or the addresses are unknown.
 */
export function netsMismatch(nets: ObservedStandby['nets'], macs: readonly string[]): string | null {
  // A VM without a virtual NIC is identified by a UUID, and its standby has no cards either.
  const hasNoCards = Object.keys(nets).length === 0 && macs.some(isSmbiosUuid);
  return macs.length === 0 || hasNoCards ? null : macMismatch(macsIn(nets), macs);
}

function macsIn(nets: ObservedStandby['nets']): string[] {
  return Object.values(nets).flatMap(
    (net) => /=((?:[0-9a-f]{2}:){5}[0-9a-f]{2})(?:,|$)/i.exec(net)?.[1] ?? [],
  );
}

/**
 * The backup that a standby was restored from, described by the standby itself. The backup may have been pruned, or its
 * storage may be unreachable. In this form its data is subject to the same rules as any backup. Null: not read.
 */
export function backupInStandby(
  standby: ObservedStandby,
  { guest, current, observation }: { guest: ProtectedGuest; current: Copy; observation: Observation },
): BackupView | null {
  const { cluster, source, backupAt, nets } = standby;
  const made = detailOf(observation.clusters[cluster], standby);
  const vmid = vmidOfVolid(source);
  if (made === undefined || vmid === null) return null;
  return {
    cluster,
    storage: storageOf(source),
    volid: source,
    vmid,
    ...storedKind(made),
    at: backupAt,
    size: 0,
    notes: '',
    protected: false,
    verification: null,
    encrypted: null,
    unfinished: null,
    damaged: null,
    archived: {
      macs: macsIn(nets),
      hostname: made.hostname,
      onboot: false,
      // The backup's name has the vmid of its copy. A vmid recurs after a failback, so the line must not name the
      // copy's operation, which would exempt the backup from the comparison of times in `postdatesCopy`.
      lineage:
        current.epoch === 0
          ? null
          : {
              container: guest.name,
              cluster: current.cluster,
              node: current.node,
              vmid,
              epoch: current.epoch,
              supersedes: '',
              operation: '',
              source: '',
              phase: 'live',
              at: current.since,
            },
      description: '',
      tags: [],
      bridges: [],
      ips: [],
      config: made.config,
    },
    problem: null,
  };
}
