/** Writes and reads the marks on the backup storage (model/copies/witness-mark.ts). A failed call blocks nothing. */

import { mayHaveVmid } from '../../decide/copies/clusters-and-vmids.ts';
import { unusedSinceBoot } from '../../decide/health/after-boot.ts';
import { ownPeer } from '../../decide/mutual/silent-peer.ts';
import { recordSignOfLife } from '../../decide/nodes/unreachable-since.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { SAME_BOOT_MS } from '../../model/cluster/two-node.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { AttemptCopy } from '../../model/copies/attempt-copy.ts';
import { parseMark, withMark, type WitnessMark } from '../../model/copies/witness-mark.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { ownMember } from '../../model/inventory/mutual.ts';
import { MAX_CLOCK_SKEW_MS } from '../../model/state/clock-skew.ts';
import { warning, type StepNote } from '../../model/step-note.ts';
import { BlockedError, messageOf, orUnknown, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import type { OperationContext } from '../operation/steps.ts';

/** A guest waits for these calls. */
const TIMEOUT_MS = 5_000;

/** Rewrites a backup's notes, also if `change` keeps them. Returns why that has failed; null: it has not. */
export async function rewriteNotes(
  { apis, signal }: ActContext,
  { cluster, node }: Target,
  volid: string,
  change: (notes: string) => string,
): Promise<string | null> {
  const [api, options] = [apis.get(cluster), { signal, timeoutMs: TIMEOUT_MS }];
  try {
    // A listing shows only the first line.
    await api?.noteBackup(node, volid, change(await api.inspect.backupNotes(node, volid, options)), options);
    return null;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return messageOf(error);
  }
}

/** Newest first; empty if the storage cannot be listed. */
async function listBackups(
  { apis, signal }: ActContext,
  { cluster, node }: Target,
  storage: string,
): Promise<BackupView[]> {
  const listing = apis.get(cluster)?.backups(node, storage, { signal, timeoutMs: TIMEOUT_MS });
  const listed = listing && (await orUnknown(listing, signal));
  return (listed ?? []).filter(({ unfinished }) => unfinished === null).toSorted((a, b) => b.at - a.at);
}

/** Tells the failed node of a cluster or a mutual pair, should it boot alone, that `copy` has taken over. It is safe to repeat. */
export async function markFailover(context: OperationContext, copy: AttemptCopy): Promise<void> {
  const { op, operations, guest, reporter, state } = context;
  const { action, data } = op;
  if (action === null || action.sourceAlive || data.volid === null || data.live?.since === undefined) return;
  const isClustered = (state.read().clusters[action.from.cluster]?.nodes.length ?? 0) > 1;
  // With `backup.copy`, the failed node cannot read this storage.
  const isRead = (isClustered || context.inventory.mutual !== undefined) && guest.backup.copy === undefined;
  if (!isRead || data.marked?.since === data.live.since) return;
  const { since } = data.live;
  const mark: WitnessMark = {
    kind: 'replaced',
    copy: { ...copy, since: Math.round(since), operation: op.id },
  };
  const write = (volid: string): Promise<string | null> => {
    data.marked = { volid };
    operations.save(op);
    return rewriteNotes(context, copy, volid, (notes) => withMark(notes, mark));
  };
  let failure = await write(data.marked?.volid ?? data.volid);
  // The backup of a standby may have been pruned.
  if (failure !== null && action.standby !== undefined) {
    const listed = await listBackups(context, copy, storageOf(data.volid));
    const newest = listed.find(({ vmid }) => mayHaveVmid(guest, copy.cluster, vmid));
    if (newest !== undefined) failure = await write(newest.volid);
  }
  if (failure === null && data.marked !== undefined) data.marked.since = since;
  const text = `cannot note the failover on its backup: ${failure}`;
  if (failure !== null) reporter.report({ kind: 'note', level: 'info', container: op.container, text });
}

/** Removes the mark of a failover that is rolled back. */
export async function removeMark(context: OperationContext): Promise<StepNote> {
  const { target, marked } = context.op.data;
  if (target === null || marked === undefined) return { note: 'no mark to remove', result: 'skipped' };
  const { volid } = marked;
  const failure = await rewriteNotes(context, target, volid, (notes) => withMark(notes, null));
  return failure === null
    ? `the notes of ${volid} no longer name a failover`
    : warning(`the notes of ${volid} still name this failover (${failure})`);
}

/**
 * Tells the other node of a mutual pair that this one has booted, once, before a guest starts here. That node may get
 * no response from this one, and rely on a confirmation that it is off.
 */
export async function leaveSignOfLife(context: ActContext, observation: Observation): Promise<void> {
  const { inventory, state, runtime } = context;
  const [own, peer] = [ownMember(inventory), ownPeer(inventory)];
  if (own === null || peer === null || observation.clusters[peer.cluster]?.via == null) return;
  const { containers, signedBootAt = 0 } = state.read();
  const due = Object.values(inventory.guests).flatMap((guest) => {
    const record = containers[guest.name];
    const isOwn = guest.mode === 'protect' && record?.current?.cluster === own.cluster;
    const bootedAt =
      isOwn && record.current !== null ? unusedSinceBoot(record.current, record, observation) : null;
    return bootedAt === null || Math.abs(bootedAt - signedBootAt) <= SAME_BOOT_MS
      ? []
      : [{ guest, bootedAt }];
  });
  const [first] = due;
  if (first === undefined) return;
  const mark: WitnessMark = { kind: 'booted', cluster: own.cluster, at: Math.round(runtime.clock.now()) };
  const sign = async (storage: string): Promise<void> => {
    const newest = (await listBackups(context, own, storage)).find(({ vmid }) =>
      due.some(({ guest }) => mayHaveVmid(guest, own.cluster, vmid)),
    );
    const failure =
      newest && (await rewriteNotes(context, own, newest.volid, (notes) => withMark(notes, mark)));
    const text = `cannot tell ${peer.node} of this boot: ${failure}`;
    if (failure != null) context.reporter.report({ kind: 'note', level: 'info', container: null, text });
  };
  await Promise.all([...new Set(due.flatMap(({ guest }) => backupStoragesIn(guest, own.cluster)))].map(sign));
  await state.update((s) => void (s.signedBootAt = first.bootedAt));
}

/** Voids the confirmation, and throws BlockedError, if the other node of a mutual pair has booted since. */
export async function assertNoSignOfLife(
  context: OperationContext,
  copy: AttemptCopy,
  { from }: FailoverAction,
): Promise<void> {
  const { inventory, op, state, runtime } = context;
  const { fenceConfirmed, lastSeenOnline } = state.read();
  const confirmedAt = fenceConfirmed[nodeKey(from)]?.at ?? 0;
  // A confirmation from before the node was last online is about an earlier outage, whose end has left a sign.
  const isConfirmed = confirmedAt > (lastSeenOnline[nodeKey(from)] ?? 0);
  if (inventory.mutual === undefined || !isConfirmed || op.data.volid === null) return;
  const listed = await listBackups(context, copy, storageOf(op.data.volid));
  const now = runtime.clock.now();
  // A sign from a clock that is far ahead would void all later confirmations.
  const isSign = (mark: WitnessMark | null): boolean =>
    mark?.kind === 'booted' &&
    mark.cluster === from.cluster &&
    mark.at > confirmedAt &&
    mark.at < now + MAX_CLOCK_SKEW_MS;
  if (!listed.some(({ notes }) => isSign(parseMark(notes)))) return;
  await state.update((s) => {
    recordSignOfLife(s, from, { at: now, now, isLate: true });
    delete s.fenceConfirmed[nodeKey(from)];
  });
  throw new BlockedError(
    `${from.node} has booted since it was confirmed to be off, and starts its guests, although ${copy.node} gets no response from it`,
    { hint: `check the firewalls and the network between ${copy.node} and ${from.node}` },
  );
}
