/** Counts how operations in progress, in this or other processes, use nodes and storages. Pure. */

import { currentSource, plannedSource } from '../../model/copies/copy-source.ts';
import type { PendingCopy } from '../../model/copies/pending-copy.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { Limits, Target } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { hasBegunRollback, hasCopy } from '../../model/phase.ts';

/** The parts of a journal that are needed for this. */
type JournalPart = Pick<Operation, 'id' | 'container' | 'kind' | 'status' | 'attempt' | 'action'> & {
  readonly data: Pick<
    Operation['data'],
    'target' | 'vmid' | 'volid' | 'live' | 'turn' | 'restored' | 'undoing' | 'standbyGone'
  >;
};

/** The copy that an operation is creating; null: it creates none, or has ended. */
export function pendingCopyOf(op: JournalPart): PendingCopy | null {
  const { id, container, kind, status, action, data } = op;
  const target = data.target ?? action?.target ?? null;
  if (status !== 'running' || target === null || (kind !== 'failover' && kind !== 'restore')) return null;
  const isPending = !hasCopy(op) && !hasBegunRollback(op);
  const { restores } = currentSource(op, action ?? {});
  return {
    operation: id,
    container,
    target,
    // A second attempt reports its own vmid, not that of the first.
    vmid: data.vmid ?? data.live?.vmid ?? action?.vmid ?? null,
    restoring: isPending && restores,
    ...(isPending && !restores ? { promoting: true } : {}),
    turn: data.turn,
    backups: backupStorageOf(op, target),
    takes: action?.takes ?? null,
  };
}

/** The storage that the operation restores from, as `cluster/storage`; null: it has no backup yet. */
function backupStorageOf({ action, data }: JournalPart, target: Target): string | null {
  const storage = action?.takes?.backups ?? (data.volid ?? action?.volid)?.split(':')[0];
  return storage === undefined ? null : `${action?.from.cluster ?? target.cluster}/${storage}`;
}

/** A failover that is decided but not started, so that later decisions account for it. */
export function plannedCopyOf({ container, from, target, vmid, takes }: FailoverAction): PendingCopy {
  return {
    operation: 'decided',
    container,
    target,
    vmid,
    restoring: true,
    turn: true,
    backups: takes === undefined ? null : `${from.cluster}/${takes.backups}`,
    takes: takes ?? null,
  };
}

/**
 * Whether a failover can run all steps before its restore while it is queued, without taking anything away in the
 * meantime. That excludes stopping an online source, and moving a config aside.
 */
export function preparesAhead({
  sourceAlive,
  retire,
}: Pick<FailoverAction, 'sourceAlive' | 'retire'>): boolean {
  return !sourceAlive && retire !== 'config-moved';
}

type RestoreLimits = Pick<Limits, 'restoresPerNode' | 'restoresPerStorage'>;

/**
 * Why a failover to `target`, from a backup on `backups` (`cluster/storage`), may not restore yet; null: it may.
 * `others`: all operations in progress; of the queued ones only those ahead of it, in the order in which they started.
 */
export function whyRestoreWaits(
  limits: RestoreLimits,
  others: readonly PendingCopy[],
  target: Target,
  backups: string,
): string | null {
  const held = others.filter((copy) => copy.restoring && copy.turn);
  for (const copy of others)
    if (
      copy.restoring &&
      !copy.turn &&
      copy.backups !== null &&
      whySlotsFull(limits, held, copy.target, copy.backups) === null
    )
      held.push(copy);
  return whySlotsFull(limits, held, target, backups);
}

/** Each proof reads the whole cluster, and a node's three API workers would not answer many more in time. */
const STANDBYS_AT_ONCE = 6;

/** Why a failover may not begin yet; null: it may. The parameters are those of `whyRestoreWaits`. */
export function whyFailoverWaits(
  limits: RestoreLimits,
  others: readonly PendingCopy[],
  action: Pick<FailoverAction, 'target' | 'standby' | 'sourceAlive' | 'retire'>,
  backups: string,
): string | null {
  const { target } = action;
  if (!plannedSource(action).restores) {
    const { length } = others.filter(
      (copy) => copy.promoting === true && copy.target.cluster === target.cluster,
    );
    return length < STANDBYS_AT_ONCE ? null : `${length} other standbys are being prepared`;
  }
  if (!preparesAhead(action)) return whyRestoreWaits(limits, others, target, backups);
  // Per slot, one failover restores and one is ready to follow, so that no slot is idle while the next is prepared.
  const restoring = others.filter((copy) => copy.restoring);
  return whySlotsFull(limits, restoring, target, backups, 2);
}

function whySlotsFull(
  limits: RestoreLimits,
  those: readonly PendingCopy[],
  target: Target,
  backups: string,
  deep = 1,
): string | null {
  const full = (here: readonly PendingCopy[], where: string, limit: number, key: string): string | null =>
    here.length < limit * deep
      ? null
      : `${restoringText(here, where)}, and the limit is ${limit} (limits.${key})`;
  return (
    full(
      those.filter((copy) => copy.target.cluster === target.cluster && copy.target.node === target.node),
      `on ${target.node}`,
      limits.restoresPerNode,
      'restoresPerNode',
    ) ??
    full(
      those.filter((copy) => copy.backups === backups),
      `from ${backups.slice(backups.indexOf('/') + 1)}`,
      limits.restoresPerStorage,
      'restoresPerStorage',
    )
  );
}

/** Names the failovers: `app, app-1 are being restored from nas and app-2 is next`. */
function restoringText(those: readonly PendingCopy[], where: string): string {
  const named = (some: readonly PendingCopy[]): string =>
    `${some.map((copy) => copy.container).join(', ')} ${some.length === 1 ? 'is' : 'are'}`;
  const now = those.filter((copy) => copy.turn);
  const next = those.filter((copy) => !copy.turn);
  return [
    ...(now.length === 0 ? [] : [`${named(now)} being restored ${where}`]),
    ...(next.length === 0 ? [] : [`${named(next)} next${now.length === 0 ? ` ${where}` : ''}`]),
  ].join(' and ');
}
