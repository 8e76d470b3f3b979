/**
 * A node runs one backup at a time, so a guest that must be stopped for its backup keeps running until its turn. Pure.
 */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { BackupJob } from '../../model/cluster/storage.ts';
import type { Gate, Copy, FailoverRequest } from '../../model/decision.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { waitGate, pass } from '../gate.ts';

/** The time from the start of a move to the start of its backup, for a guest that shuts down promptly. */
const MOVE_LEAD_MS = MINUTE_MS;
/** Proxmox VE starts a job up to this long after its minute (measured: 1 to 15 s). */
const SCHEDULER_DELAY_MS = 20_000;
/** A job whose next run is this near may also have been due in the current minute. */
const FREQUENT_MS = 15 * MINUTE_MS;

export interface DueJob {
  readonly id: string;
  /** When the job will have started, by this host's clock. */
  readonly startedBy: number;
}

/** The job that may start on the node before a move's backup would; null: none. `nodeNow`: the node's clock. */
export function dueJob(
  jobs: readonly Pick<BackupJob, 'id' | 'enabled' | 'node' | 'nextRunAt'>[],
  { node, nodeNow, now }: { readonly node: string; readonly nodeNow: number; readonly now: number },
): DueJob | null {
  const [next] = jobs
    .filter((job) => job.enabled && (job.node ?? node) === node)
    .map(({ id, nextRunAt = Infinity }) => ({ id, inMs: nextRunAt - nodeNow }))
    .toSorted((a, b) => a.inMs - b.inMs);
  if (next === undefined || next.inMs > FREQUENT_MS) return null;
  const dueInMs = next.inMs <= MOVE_LEAD_MS ? next.inMs : -(nodeNow % MINUTE_MS);
  return dueInMs + SCHEDULER_DELAY_MS > 0
    ? { id: next.id, startedBy: now + dueInMs + SCHEDULER_DELAY_MS }
    : null;
}

/** The gate for a move from an online node; null: no other backup is running. A manual command waits for its turn. */
export function backupBusyGate(
  { dumps = [] }: Pick<ClusterView, 'dumps'>,
  { node, vmid, type }: Copy,
  request: FailoverRequest | undefined,
): Gate | null {
  const other = dumps.find((dump) => dump.node === node);
  if (other === undefined) return null;
  const why = `${runningBackupText(other)}, and a node runs only one backup at a time`;
  return request === undefined
    ? waitGate('busy', why, 'wait for the backup to finish, or stop its task')
    : pass('busy', `${why}; ${guestLabel({ vmid, type })} keeps running until its backup can start`);
}

/** `pve1 is running a backup of guest 110`. */
export function runningBackupText({ node, guest }: NonNullable<ClusterView['dumps']>[number]): string {
  return `${node} is running ${guest === '' ? 'a backup job' : `a backup of guest ${guest}`}`;
}
