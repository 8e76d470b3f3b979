/**
 * The phases of an operation and the transitions between them. A journal stores no phase: the phase follows from its
 * status, its step names and five fields of its data, so the journals of every release have one. Only this file writes
 * the status and those fields. A transition changes the operation in memory, and the caller saves the journal.
 *
 * `preparing`: The guest has not been stopped, fenced or restored. A pause or maintenance still cancels an automatic
 * operation.
 * `stopping`: The node is fenced or the source is stopped. The operation now continues despite a pause.
 * `restoring`: A backup is restored, or a standby is taken.
 * `restored`: The copy exists and is stopped. The original still wins if it returns.
 * `starting`: The start was requested. The copy wins over the original, and a rollback does not delete it.
 * `verified`: The guest has passed its checks. The remaining steps, such as the copy's first backup, start nothing.
 * `attempt-failed`: This target has failed. Its copy is removed, or stopped and kept if it was started.
 * `rolling-back`: The changes are reverted, and a stopped source is started again.
 * `working`: The only running phase of other operations: backup, prune, cleanup, reconcile, drill, standby, rehearsal.
 * `ended`: The result is `done`, `cancelled`, `failed` or `error`.
 */

import type { RollbackCause, Operation, StepRecord } from './operation.ts';

/** The phases before the start of a copy is requested, in order. */
const BEFORE_START = ['preparing', 'stopping', 'restoring', 'restored'] as const;
const RUNNING = [
  ...BEFORE_START,
  'starting',
  'verified',
  'attempt-failed',
  'rolling-back',
  'working',
] as const;

export type Phase = (typeof RUNNING)[number] | 'ended';

/**
 * Every transition: the phases that it leaves, and those that it can enter. The first three happen when `runStep`
 * journals the step, the others are the functions below. The scenarios check every journal write against this table.
 * ProxWarden itself does not, because a journal has to record what has happened even if that was unexpected.
 */
export const TRANSITIONS = {
  beginStop: { from: ['preparing'], to: ['stopping'] },
  beginRestore: { from: ['preparing', 'stopping'], to: ['restoring'] },
  beginStartInPlace: { from: ['preparing', 'stopping'], to: ['starting'] },
  markRestored: { from: ['restoring'], to: ['restored'] },
  markCopyRemoved: { from: ['restored'], to: ['restoring'] },
  requestStart: { from: ['restored'], to: ['starting'] },
  withdrawStart: { from: ['starting'], to: ['restored'] },
  markVerified: { from: ['starting'], to: ['verified'] },
  failAttempt: { from: [...BEFORE_START, 'starting'], to: ['attempt-failed'] },
  // An attempt can fail before its restore step, while it waits for its turn or removes a kept copy.
  closeAttempt: { from: ['attempt-failed'], to: ['preparing', 'stopping', 'restoring'] },
  beginRollback: { from: [...BEFORE_START, 'starting', 'attempt-failed'], to: ['rolling-back'] },
  endOperation: { from: RUNNING, to: ['ended'] },
} as const satisfies Record<string, { from: readonly Phase[]; to: readonly Phase[] }>;

/**
 * The current phase. Operations that neither move nor start a guest (a backup, a drill) are `working` until they end.
 */
export function phaseOf(op: Operation): Phase {
  const { kind, status, data } = op;
  if (status !== 'running') return 'ended';
  if (data.undoing !== null) return 'rolling-back';
  if (kind !== 'failover' && kind !== 'restore' && !isInPlace(op)) return 'working';
  if (data.failed !== null) return 'attempt-failed';
  if (data.verifiedAt !== null) return 'verified';
  if (data.startAsked) return 'starting';
  return data.restored ? 'restored' : phaseBySteps(op);
}

type Steps = Pick<Operation, 'steps'>;
type With<Field extends keyof Operation['data']> = { readonly data: Pick<Operation['data'], Field> };

/**
 * The steps that show how far an operation has come, by their stored names. Later attempts add a suffix: `restore #2`.
 */
const MILESTONES = {
  fence: /^fence /,
  stopSource: /^stop source$/,
  stopInPlace: /^stop$/,
  retire: /^retire$/,
  restore: /^restore/,
  start: /^start/,
  verify: /^verify/,
  rollback: /^undo: /,
} as const;
type Milestone = keyof typeof MILESTONES;

/** The journal's steps of one milestone, over all attempts. */
export function stepsAt({ steps }: Steps, milestone: Milestone): StepRecord[] {
  return steps.filter(({ name }) => MILESTONES[milestone].test(name));
}

/**
 * Whether such a step has begun, whatever its result. Unlike the phase, this stays true during a rollback and after the
 * end.
 */
export function hasBegun(op: Steps, milestone: Milestone): boolean {
  return stepsAt(op, milestone).length > 0;
}

function isInPlace({ kind }: Pick<Operation, 'kind'>): boolean {
  return kind === 'start' || kind === 'restart';
}

/** The furthest phase that the step names alone show. */
function phaseBySteps(op: Pick<Operation, 'kind' | 'steps'>): Phase {
  if (isInPlace(op)) {
    if (hasBegun(op, 'start')) return 'starting';
    return hasBegun(op, 'stopInPlace') ? 'stopping' : 'preparing';
  }
  if (hasBegun(op, 'restore')) return 'restoring';
  return hasBegun(op, 'fence') || hasBegun(op, 'stopSource') ? 'stopping' : 'preparing';
}

/** Whether the current attempt has created its copy, and has not removed it. Also true in the later phases. */
export function hasCopy({ data }: With<'restored'>): boolean {
  return data.restored;
}

/**
 * Whether the current attempt's copy has taken over: it may be running, and is never destroyed. This holds from
 * `starting` on, also during a rollback and after the end.
 */
export function hasTakenOver({ data }: With<'startAsked'>): boolean {
  return data.startAsked;
}

/** Whether a rollback has begun. Unlike the phase, this stays true after the end. */
export function hasBegunRollback({ data }: With<'undoing'>): boolean {
  return data.undoing !== null;
}

/** Whether a rollback has begun because something failed, rather than because the operation was no longer needed. */
export function isRollbackOfFailure({ data }: With<'undoing'>): boolean {
  return data.undoing?.kind === 'failed';
}

/** Whether the operation has requested the start of a copy, in this attempt or an earlier one. */
export function hasRequestedStart(op: Operation): boolean {
  return hasTakenOver(op) || op.data.live !== null || stepsAt(op, 'start').some(({ task }) => task !== null);
}

/** The guests whose copies these operations may have started. */
export function startingGuests(operations: readonly Operation[]): Set<string> {
  return new Set(operations.filter(hasRequestedStart).map(({ container }) => container));
}

/**
 * Whether an operation is too far for a pause or maintenance to cancel it. During `preparing` a rollback costs nothing.
 * Afterwards (a node powered off, a source stopped, a restore begun) a half-done operation would be worse than either
 * end, so it continues. An operation that an operator has requested always continues.
 */
export function isPastSafeRollback(op: Pick<Operation, 'kind' | 'action' | 'steps'>): boolean {
  const isAutomatic = isInPlace(op) || (op.kind === 'failover' && op.action?.mode === 'automatic');
  return !isAutomatic || phaseBySteps(op) !== 'preparing';
}

/** The copy exists and is stopped: it was restored, or a standby or a kept copy was taken. */
export function markRestored({ data }: Operation): void {
  data.restored = true;
}

/** The unstarted copy was destroyed, or remains only as a placeholder for its vmid. */
export function markCopyRemoved({ data }: Operation): void {
  data.restored = false;
}

/**
 * From now on the copy may be running: it wins over the original and is never destroyed. Save the journal before the
 * request.
 */
export function requestStart({ data }: Operation, copy: NonNullable<Operation['data']['live']>): void {
  data.startAsked = true;
  data.live = copy;
}

/** Reverts `requestStart`. Allowed only if no start was sent, and the copy's lineage line has been reverted. */
export function withdrawStart({ data }: Operation): void {
  data.startAsked = false;
  data.live = null;
}

/** The guest has passed its checks, or the copy of a stopped guest has taken over. */
export function markVerified({ data }: Operation, now: number): void {
  data.verifiedAt = now;
}

/** The attempt on the current target has failed. Its copy is stopped or removed next. */
export function failAttempt({ data }: Operation, cause: RollbackCause): void {
  data.failed = cause;
}

/** The failed attempt's copy is out of the way. `stays`: it was not destroyed, so it keeps its vmid and its epoch. */
export function closeAttempt(
  op: Operation,
  copy: { readonly node: string; readonly vmid: number },
  { stays, next }: { readonly stays: boolean; readonly next: number },
): void {
  const { data } = op;
  data.tried.push(`${copy.node}: ${data.failed?.cause ?? 'failed'}`);
  if (stays) data.started.push(copy.vmid);
  data.startAsked = false;
  data.restored = false;
  data.vmid = null;
  data.failed = null;
  op.attempt = next;
}

/** From now on the operation is only rolled back. A resumed rollback keeps its first cause. */
export function beginRollback({ data }: Operation, cause: RollbackCause): void {
  data.undoing ??= cause;
}

/** The operation is never resumed after this. */
export function endOperation(
  op: Operation,
  status: Exclude<Operation['status'], 'running'>,
  now: number,
): void {
  op.status = status;
  op.endedAt = now;
}

export function countDoneSteps({ steps }: Pick<Operation, 'steps'>): number {
  return steps.filter(({ status }) => status === 'done').length;
}
