/** Finds the copies whose configs were deleted or moved during an outage (decide/copies/stranded.ts). Read-only. */

import { isSameVmid } from '../../decide/copies/clusters-and-vmids.ts';
import { matchesIdentifiers, recordedIdentifiers } from '../../decide/copies/identity.ts';
import { findOutdatedEntries } from '../../decide/copies/outdated-view.ts';
import { listWhereTheyRan } from '../../decide/copies/stranded.ts';
import { isEffectiveRestore, isSameKind, isTask } from '../../model/cluster/guest-kind.ts';
import { guestsAt } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, GuestView } from '../../model/cluster/observation.ts';
import type { StrandedCopy } from '../../model/cluster/stranded.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { isSuccessStatus, type TaskListEntry } from '../../pve/replies/guest.ts';
import { orUnknown } from '../../util/errors.ts';
import { MINUTE_MS } from '../../util/units.ts';
import type { ObserveInput } from '../input.ts';
import { NODE_DEADLINE_MS, type ViewDeps } from './view.ts';

/** Tasks are dated by their node's clock. */
const CLOCK_MARGIN_MS = 5 * MINUTE_MS;

type Known = Pick<ObserveInput, 'inventory' | 'state'>;

/** A copy that a poll has seen on a failed node. */
interface Suspect {
  readonly guest: ProtectedGuest;
  readonly record: GuestState;
  readonly copy: Copy;
  readonly onlineAt: number;
}

/** Needs no read while the config of each such copy is on its node. */
export async function withStrandedCopies(
  view: ClusterView,
  known: Known,
  deps: ViewDeps,
): Promise<ClusterView> {
  if (view.via === null) return view;
  const reads = suspectsIn(view, known).map(async (suspect) => {
    const entry = await readStranded(view, suspect, known, deps);
    return entry === null ? [] : [{ ...suspect, entry }];
  });
  const found = (await Promise.all(reads)).flat();
  if (found.length === 0) return view;
  // Once another copy has taken over, the vmid of a deleted config is free.
  const listed = found.filter((each) => each.entry.movedTo !== null || isCurrent(each));
  return listWhereTheyRan(
    { ...view, stranded: found.map(({ entry }) => entry) },
    listed.map(({ guest, copy }) => ({ ...copy, name: guest.name })),
  );
}

function suspectsIn({ cluster }: ClusterView, { inventory, state }: Known): Suspect[] {
  return Object.values(inventory.guests).flatMap((guest) => {
    const record = state.containers[guest.name];
    // With `same-vmid`, a failover moves configs itself.
    if (record?.seenOffline === undefined || guest.failover.identity === 'same-vmid') return [];
    return record.seenOffline.flatMap((seen) =>
      seen.copy.cluster === cluster ? { guest, record, ...seen } : [],
    );
  });
}

function isCurrent({ record: { current }, copy }: Suspect): boolean {
  return current?.epoch === copy.epoch && isSameVmid(current, copy);
}

/** Null: the config counts where it is, or the view is outdated, which has its own recovery. */
async function readStranded(
  view: ClusterView,
  suspect: Suspect,
  known: Known,
  deps: ViewDeps,
): Promise<StrandedCopy | null> {
  const { copy } = suspect;
  const [listed] = guestsAt(view, copy.vmid);
  if (listed?.node === copy.node) return null;
  const hasLeft = await hasLeftSinceReturn(view, suspect, deps);
  if (hasLeft === true) return null;
  if (listed !== undefined) {
    const moved = await readMoved(view, suspect, listed, deps);
    return moved !== null && hasLeft === undefined
      ? { copy, movedTo: { node: listed.node, onboot: null } }
      : moved;
  }
  const outdated = findOutdatedEntries(view, {
    ...known,
    observation: { clusters: { [view.cluster]: view } },
  });
  return outdated.some((entry) => isSameVmid(entry.copy, copy)) ? null : { copy, movedTo: null };
}

/**
 * Whether the node has returned unseen, and an operator has then migrated or deleted the guest in the regular way.
 * Undefined: its tasks could not be read.
 */
async function hasLeftSinceReturn(
  view: ClusterView,
  suspect: Suspect,
  deps: ViewDeps,
): Promise<boolean | undefined> {
  const { node } = suspect.copy;
  const tasks = apiResponds(view, node) ? await tasksSinceOutage(node, suspect, deps) : [];
  const isRemoval = (task: TaskListEntry): boolean =>
    task.type.endsWith('migrate') || isTask(task, 'destroy');
  return tasks?.some((task) => isRemoval(task) && isSuccessStatus(task.exitstatus));
}

/** Null: the guest on the other node is another one, or may have disks and newer data there. */
async function readMoved(
  view: ClusterView,
  suspect: Suspect,
  listed: GuestView,
  deps: ViewDeps,
): Promise<StrandedCopy | null> {
  const { guest, record, copy } = suspect;
  const { node, vmid } = listed;
  const { api, signal } = deps;
  const hasSharedDisks = record.identity?.vmid === vmid && record.identity.sharedStorages !== undefined;
  if (hasSharedDisks || !isSameKind(listed, copy) || !apiResponds(view, node)) return null;
  if (view.nodes.some(({ name, netstat }) => name === node && netstat?.includes(vmid) === true)) return null;
  const [detail, tasks] = await Promise.all([
    orUnknown(api.guestDetail(node, vmid, { signal, statusMs: NODE_DEADLINE_MS }), signal),
    tasksSinceOutage(node, suspect, deps),
  ]);
  const isOther = detail !== undefined && !matchesIdentifiers(detail, recordedIdentifiers({ guest, record }));
  const hasDisks = tasks?.some(
    (task) => isEffectiveRestore(task) || (isTask(task, 'start') && isSuccessStatus(task.exitstatus)),
  );
  if (isOther || hasDisks === true || (detail?.status ?? listed.status) === 'running') return null;
  // A task that is still running may be a start.
  const isSettled = detail?.status === 'stopped' && tasks?.every(({ endedAt }) => endedAt !== null) === true;
  const onboot = isSettled ? detail.onboot : null;
  // An older copy that may start with its new node has to be retired there.
  return onboot === true && !isCurrent(suspect) ? null : { copy, movedTo: { node, onboot } };
}

function tasksSinceOutage(
  node: string,
  { copy: { vmid }, onlineAt }: Suspect,
  { api, signal }: ViewDeps,
): Promise<readonly TaskListEntry[] | undefined> {
  const since = onlineAt - CLOCK_MARGIN_MS;
  return orUnknown(api.tasks(node, { vmid, since }, { signal, timeoutMs: NODE_DEADLINE_MS }), signal);
}
