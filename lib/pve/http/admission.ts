/** Decides whether a call may be sent to a node that has unanswered ones (docs/dev/architecture.md, “API workers”). */

import type { LostCall } from '../../model/cluster/lost-call.ts';
import { formatDuration } from '../../util/units.ts';
import { isAboutContainer, PATIENT_MS, sharesCause, storageIn, type Blocking } from './blocking-calls.ts';
import { hasReporterStopped, SLOW_CALL_MS, tasksOf, type NodeReader } from './lost-call-review.ts';
import type { Call } from './transport.ts';

export const USABLE_WORKERS = 2;
/** One container that hangs says nothing about the others. */
const CONTAINERS_TO_BLAME_NODE = 2;

interface Unanswered {
  readonly lost: readonly LostCall[];
  /** Those of `lost` since which the node has not reported. */
  readonly stuck: readonly LostCall[];
  /** The storages that a failover may need. */
  readonly backupStorages: readonly string[];
}

export interface Ban {
  readonly why: string;
  /** It ends unaided, and nothing points to a hung mount. */
  readonly isPassing: boolean;
  /** Calls that were sent show that the container hangs, and no further test is due. */
  readonly isHung: boolean;
}

/** Whether its response may still arrive. */
export function isPending({ isHung, sentAt }: LostCall, now: number): boolean {
  return isHung !== true && sentAt <= now && now <= sentAt + PATIENT_MS;
}

/** Null: the call may be sent. */
export async function banOf(
  request: Blocking & { readonly call: Call },
  calls: Unanswered,
  reader: NodeReader,
): Promise<Ban | null> {
  const { node, kind, subject, vmid } = request;
  const { lost, stuck } = calls;
  // pvestatd waits for sizes and containers too, but lists no files.
  const blocking = lost.filter(
    (each) => stuck.includes(each) || (kind === 'content' && storageIn(each) !== undefined),
  );
  const cause = blocking.find((each) => sharesCause(request, each));
  const hasWorker = lost.length < USABLE_WORKERS;
  if (blocking.length === 0 || (cause === undefined && hasWorker)) return null;
  // Proofs need a container's status, which a hung storage blocks only through a task such as its start.
  if (vmid !== undefined && !stuck.some(isAboutContainer))
    if ((await tasksOf(reader, vmid)).every(({ endedAt }) => endedAt !== null)) return null;
  const waitMs = cause !== undefined && hasWorker ? await untilRetestMs(cause, calls, reader) : Infinity;
  // A write that hangs would have an unknown outcome, so it is no test.
  if (waitMs <= 0 && (request.call.method === 'GET' || stuck.length === 0)) return null;
  const isFinal = waitMs === Infinity && stuck.length > 0;
  const hung = new Set(
    stuck.flatMap((each) => (each.isHung === true && isAboutContainer(each) ? each.subject : [])),
  );
  const end = isFinal
    ? `to resume, fix any storage or guest that hangs on ${node}, then run \`systemctl restart pvestatd\` there`
    : `it is sent again within ${formatDuration(SLOW_CALL_MS)}`;
  return {
    why: `ProxWarden withheld this request, because ${node} has not responded to an earlier request about ${(cause ?? blocking[0])?.subject}; ${end}`,
    isPassing: stuck.length === 0 || (!isFinal && (await hasReporterStopped(reader))),
    isHung: isFinal && (hung.has(subject) || hung.size >= CONTAINERS_TO_BLAME_NODE),
  };
}

/** The time until the second worker may be risked for a lost call's subject. Infinity: something else may need it. */
async function untilRetestMs(
  lost: LostCall,
  { stuck, backupStorages }: Unanswered,
  reader: NodeReader,
): Promise<number> {
  const now = reader.clock.now();
  if (isPending(lost, now)) return PATIENT_MS;
  const ageMs = Math.abs(now - lost.lostAt);
  const storage = storageIn(lost);
  if (storage === undefined)
    return lost.isHung !== true || (await hasReporterStopped(reader)) ? PATIENT_MS - ageMs : Infinity;
  if (backupStorages.some((other) => other !== storage)) return Infinity;
  // Without statistics there is only this one test, so a server gets the time to reboot.
  return stuck.includes(lost) ? SLOW_CALL_MS - ageMs : 0;
}
