/**
 * Ends a rehearsal, whatever its result: all guests that ran before run again, and nothing is left of its own guest. Each
 * part first looks at the present state, so that the next run can finish what this one could not.
 */
import { ctOrVm, kindOnly, pctOrQm } from '../../model/guest-kind.ts';
import { endMaintenance } from '../../decide/brakes.ts';
import { isBare } from '../../decide/copies/half-restored.ts';
import { isDrillOf } from '../../model/drill.ts';
import { messageOf, PveError, rethrowUnlessExpected } from '../../errors.ts';
import type { GuestDetail } from '../../model/observation.ts';
import type { Operation } from '../../model/operation.ts';
import { guestName, type RunningGuest } from '../../model/rehearsal.ts';
import type { PveApi } from '../../pve/api.ts';
import { waitForTask } from '../../pve/task.ts';
import { listed } from '../../text.ts';
import { formatUntil } from '../../units.ts';
import { readCopy, type Copy } from '../copy/copy.ts';
import { isCutShort } from '../copy/cut-short.ts';
import { discardHalfMade } from '../copy/half-made.ts';
import { removeRemains } from '../copy/remove.ts';
import { removeTestCopy, stopTestCopy } from '../drill/clear.ts';
import { entryOf } from '../operation/entry.ts';
import type { ActContext } from '../operation/context.ts';
import { keepingLease } from '../operation/heartbeat.ts';
import { endByHand } from '../operation/interrupted.ts';
import { setProtection } from '../operation/read-back.ts';
import { NoQuorum, quorateApi, runStep, type OperationContext, type Step } from '../operation/steps.ts';
import { removeGuard } from '../original/ha-guard.ts';
import { endCutTasks } from './cut-tasks.ts';
import { startAgain, stoppedAmong, type Restarted } from './guests.ts';
import { dataOf } from '../operation/journals.ts';
import { rehearsalsOf } from '../operation/journals.ts';
import { notedAs } from '../../model/step-note.ts';

/** For this long after a boot, a node starts its guests by itself, in their order. */
const STARTS_ITSELF_S = 90;
const REMOVAL_LIMIT_MS = 10 * 60_000;
const LOOK_EVERY_MS = 2_000;

/** Why the guests can't be started yet, in a sentence; null: they can. */
export async function notBackYet(context: OperationContext): Promise<string | null> {
  const { op, operations, signal } = context;
  const data = dataOf(op);
  const { cluster, guests } = data;
  if (data.down.length === 0) return null;
  try {
    const api = await quorateApi(context, cluster);
    const { nodes } = await api.resources({ signal });
    // A node that was removed from the cluster does not come back.
    const down = data.down.filter((node) => nodes.some(({ name }) => name === node));
    if (down.length < data.down.length) {
      data.down = down;
      operations.save(op);
    }
    for (const node of down) {
      if (!(await api.nodeAnswers(node, { signal }))) return `${node} does not answer yet`;
      // Otherwise a guest could be started in the same moment in which it is deleted.
      if ((await api.runningTasks(node, 'startall', { signal })).length > 0)
        return `${node} is starting its guests`;
    }
    const stopped = await stoppedAmong(context, api, guestsOn(guests, down));
    const booting = nodes.find(
      ({ name, uptimeSeconds }) =>
        uptimeSeconds !== null &&
        uptimeSeconds < STARTS_ITSELF_S &&
        stopped.some(({ node }) => node === name),
    );
    return booting === undefined ? null : `${booting.name} has booted, and is starting its guests`;
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    if (!(error instanceof NoQuorum || (error instanceof PveError && error.outcome !== 'refused')))
      throw error;
    return messageOf(error);
  }
}

export function guestsOn<T extends { readonly node: string }>(
  guests: readonly T[],
  nodes: readonly string[],
): readonly T[] {
  return guests.filter(({ node }) => nodes.includes(node));
}

/**
 * Call this when `notBackYet` returns null. `problems`: sentences about everything that is not as it was. It waits up to
 * `patienceMs` for late guests; if some are still late then, call it again.
 */
export async function putBack(context: OperationContext, { patienceMs = 0 } = {}): Promise<Restarted> {
  const { op, runtime, signal } = context;
  const { clock } = runtime;
  const { guests, down } = dataOf(op);
  return keepingLease(context, async () => {
    await endCutTasks(context);
    const patientUntil = clock.now() + patienceMs;
    let restarted = await startAgain(context, guestsOn(guests, down));
    while (restarted.late.length > 0 && clock.now() < patientUntil) {
      await clock.sleep(LOOK_EVERY_MS, signal);
      restarted = await startAgain(context, guestsOn(guests, down));
    }
    const { problems, late } = restarted;
    await endHold(context, late);
    return { problems: [...problems, ...(await clearUp(context))], late };
  });
}

/** Ends the maintenance that the rehearsal has begun, and no other, but not for containers that are still shutting down. */
export async function endHold(
  { op, state }: OperationContext,
  late: readonly RunningGuest[] = [],
): Promise<void> {
  const { held, until } = dataOf(op);
  const over = held.filter((name) => late.every(({ container }) => container !== name));
  if (over.length === 0) return;
  await state.update((s) => {
    for (const name of over) if (s.maintenance[name]?.until === until) endMaintenance(s, name);
  });
}

/** Deletes the rehearsal's own guests and their backups. Returns a sentence for each that stays. */
async function clearUp(context: OperationContext): Promise<readonly string[]> {
  const { op, signal, container } = context;
  const { cluster, vmids } = dataOf(op);
  const problems: string[] = [];
  const attempt = async (step: Step): Promise<void> => {
    try {
      await runStep(context, step);
    } catch (error) {
      rethrowUnlessExpected(error, signal);
      problems.push(messageOf(error));
    }
  };
  const api = await quorateApi(context, cluster);
  const { guests, nodes } = await api.resources({ signal });
  for (const { vmid, node, type } of guests.filter((guest) => vmids.includes(guest.vmid))) {
    const copy = { cluster, node, vmid, ...kindOnly({ type }), epoch: 0 };
    if (nodes.every(({ name }) => name !== node)) {
      await removeGuard(context, api, copy);
      continue;
    }
    const there = await readCopy(context, api, copy);
    if (there === null) continue;
    const name = `delete ${ctOrVm(copy)}`;
    const discard = await discarding(context, api, copy, there);
    if (discard !== null)
      await attempt({
        name,
        run: async (c, r) => {
          const said = await discard(c, r);
          const { remains } = c.op.data;
          if (remains !== undefined && notedAs(said).note.includes(remains)) problems.push(remains);
          return said;
        },
      });
    if (discard !== null || !isDrillOf(there.description, op.id)) continue;
    await removeGuard(context, api, copy);
    if (there.status === 'running' || there.savedStopped === true)
      await attempt({ name: `stop ${ctOrVm(copy)}`, run: (c, r) => stopTestCopy(c, r, copy) });
    await attempt({ name, run: (c, r) => removeTestCopy(c, r, copy) });
  }
  await attempt({ name: 'remove backups', run: (c) => removeBackups(c, api, container.backup.storage) });
  return problems;
}

/** How a copy is deleted that was cut off in the making; null: it was not. */
async function discarding(
  context: OperationContext,
  api: PveApi,
  copy: Copy,
  there: GuestDetail,
): Promise<Step['run'] | null> {
  if (there.lock === 'create') return (c) => discardHalfMade(c, api, { ...copy, node: there.node }, false);
  if (!isBare(there)) return null;
  // Failovers of the rehearsal's own guest have journals of their own.
  for (const op of context.operations.list().operations)
    if (await isCutShort({ ...context, op }, copy, there))
      return (c, r) => removeRemains(c, r, copy, { endsWithNode: true });
  return null;
}

async function removeBackups(context: OperationContext, api: PveApi, storage: string): Promise<string> {
  const { op, operations, runtime, signal } = context;
  const { clock } = runtime;
  const { vmids } = dataOf(op);
  const node = (await api.resources({ signal })).storages.find(
    (one) => one.storage === storage && one.active,
  )?.node;
  if (node === undefined) return `${storage} can't be reached`;
  const own = (await api.backups(node, storage, { signal })).filter(({ vmid }) => vmids.includes(vmid));
  for (const { volid, protected: kept } of own) {
    if (kept) await setProtection(context, api, { node, storage, volid }, false);
    operations.assertLease(op);
    const upid = await api.deleteBackup(node, volid, { signal });
    if (upid !== null) await waitForTask(api, upid, { clock, signal, limitMs: REMOVAL_LIMIT_MS });
  }
  return own.length === 0 ? 'there are none' : `${own.length} removed from ${storage}`;
}

/** Why an earlier rehearsal is not over yet, and what would end it. */
export interface Unfinished {
  readonly why: string;
  readonly fix: string;
}

/**
 * Puts back what rehearsals have changed whose runner is gone. Each run does this, until their nodes are back and all guests
 * that were shut down run. Anything that can't be done now is tried again by the next run.
 */
export async function endCutRehearsals(context: ActContext): Promise<readonly Unfinished[]> {
  const own = { ...context, operations: rehearsalsOf(context) };
  const { operations, problems } = own.operations.list();
  for (const { message: text, container } of problems)
    context.teller.tell({ kind: 'note', level: 'warn', container, text });
  const unfinished: Unfinished[] = [];
  for (const op of operations.filter(({ kind, status }) => kind === 'rehearsal' && status === 'running')) {
    const left = await endCut(own, op);
    if (left !== null) unfinished.push(left);
  }
  return unfinished;
}

/** Null: there is nothing to wait for. */
async function endCut(context: ActContext, op: Operation): Promise<Unfinished | null> {
  const { operations, teller, runtime, signal } = context;
  const own: OperationContext = { ...context, op, container: entryOf(op) };
  const { node, until } = dataOf(op);
  try {
    if (!operations.claim(op)) return null;
    const away = await notBackYet(own);
    // Its containers are failed over by now.
    if (away !== null && runtime.clock.now() >= until && op.data.left !== true) {
      op.data.left = true;
      operations.save(op);
    }
    if (away !== null)
      return {
        why: `an earlier rehearsal waits: ${away}`,
        fix: `give it power: \`proxwarden fence on ${node} --yes ${node}\`, or its button; if it is broken for good, take it out of the cluster: \`pvecm delnode ${node}\` on another node`,
      };
    const { problems, late } = await putBack(own);
    if (late.length > 0 && runtime.clock.now() < until)
      return {
        why: lateText(late, until, runtime.clock.now()),
        fix: 'stop it by hand',
      };
    const locked = await lockedCopy(own);
    if (locked !== null) {
      // The next run asks for new tasks, and does not adopt those that have failed.
      op.steps = op.steps.filter(({ status }) => status !== 'failed');
      operations.save(op);
      return locked;
    }
    endByHand(
      own,
      'cancelled',
      ['it was not rehearsed to its end, and what went down runs again', ...problems].join('; '),
    );
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    teller.tell({ kind: 'note', level: 'warn', container: op.container, text: messageOf(error) });
  }
  return null;
}

/** A copy of the rehearsal that can't be deleted yet, since a backup has locked it; null: there is none. */
async function lockedCopy(context: OperationContext): Promise<Unfinished | null> {
  const { cluster, vmids } = dataOf(context.op);
  const { guests } = await (await quorateApi(context, cluster)).resources({ signal: context.signal });
  const left = guests.find(({ vmid, lock }) => vmids.includes(vmid) && lock === 'backup');
  return left === undefined
    ? null
    : {
        why: `${ctOrVm(left)}, which an earlier rehearsal has made, is locked by a backup, and deleted afterwards: if none runs on ${left.node}, \`${pctOrQm(left, 'unlock')}\` there`,
        fix: 'let the next `proxwarden check-and-failover` delete it',
      };
}

/** Says what happens to guests that are slow to shut down. */
export function lateText(late: readonly RunningGuest[], until: number, now: number): string {
  return `${listed(late.map(guestName))} may still go down: \`proxwarden check-and-failover\` then starts them again, for another ${formatUntil(until, now)}`;
}
