/**
 * Reinstates the original after copies were started and abandoned. Those copies are kept and their lineage lines are
 * `live`, so the original gets its own lineage line with a higher epoch. Every ProxWarden host then treats the copies
 * as superseded and keeps them stopped.
 */

import { copyKey } from '../../decide/copies/names.ts';
import { composeDescription, parseLineage, PROXWARDEN_TAG } from '../../model/copies/lineage.ts';
import type { FailoverAction, Copy } from '../../model/decision.ts';
import type { PveApi } from '../../pve/api.ts';
import { copiesAbandonedBy } from '../copy/abandoned.ts';
import { setConfig } from '../operation/read-back.ts';
import type { OperationContext } from '../operation/steps.ts';

/** Returns the original as it continues to run: unchanged, or with a new epoch if copies were started. Idempotent. */
export async function reinstateOriginal(
  context: OperationContext,
  api: PveApi,
  { from, epoch: first }: FailoverAction,
): Promise<Copy> {
  const { guest, op, operations, runtime, signal } = context;
  const copies = op.data.started;
  const last = copies.at(-1);
  if (last === undefined) return from;
  const { cluster, node, vmid } = from;
  const closed = { ...(op.data.target ?? from), vmid: last, epoch: first + copies.length - 1 };
  // The rollback itself may have had to leave one more copy behind.
  const newest = copiesAbandonedBy(context).find((left) => left.epoch > closed.epoch) ?? closed;
  const epoch = op.data.back?.epoch ?? newest.epoch + 1;
  const was = from.was ?? { epoch: from.epoch, since: from.since };
  op.data.back ??= { ...from, epoch, phase: 'live', since: Math.round(runtime.clock.now()), was };
  operations.save(op);
  const { back } = op.data;
  const detail = await api.guestDetail(node, vmid, { signal });
  const before = parseLineage(detail.description);
  if (before?.epoch === epoch) return back;
  const description = composeDescription({
    sentence: `${guest.name} runs here again: ${op.id} has given up its copies, which never answered.`,
    line: {
      container: guest.name,
      cluster,
      node,
      vmid,
      epoch,
      supersedes: copyKey(newest, cluster),
      operation: op.id,
      source: before?.source ?? '',
      phase: 'live',
      at: back.since,
      was: was.epoch,
      wasSince: was.since,
    },
    previous: detail.description,
  });
  const tags = [...new Set([...detail.tags, PROXWARDEN_TAG])];
  await setConfig(context, api, from, { description, tags });
  return back;
}
