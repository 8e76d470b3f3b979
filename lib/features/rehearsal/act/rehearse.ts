/**
 * Rehearses a node failure: shuts down the node's guests, cuts its power through its fence, and expects a small
 * purpose-built guest to recover on another node. Whatever the result, all guests that were running are started again
 * (teardown.ts).
 */

import { createBackup } from '../../../act/backup/vzdump.ts';
import { withCleanupSignal } from '../../../act/operation/cleanup-signal.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { withHeartbeat } from '../../../act/operation/heartbeat.ts';
import { rehearsalDataOf } from '../../../act/operation/journals.ts';
import { rehearsalJournals } from '../../../act/operation/journals.ts';
import { beginManualOperation, endManualOperation } from '../../../act/operation/manual-operation.ts';
import { quorateApi, runStep, type OperationContext, type Step } from '../../../act/operation/steps.ts';
import { storedKind } from '../../../model/cluster/guest-kind.ts';
import { fenceName } from '../../../model/inventory/fence.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import { labelWithName } from '../../../model/rehearsal.ts';
import { BlockedError, FailedError, messageOf, ProxwardenError } from '../../../util/errors.ts';
import { listed } from '../../../util/text.ts';
import { formatDuration, MINUTE_MS } from '../../../util/units.ts';
import { waitingFor } from '../../../util/waits.ts';
import { restoreTestCopy } from '../../drill/act/test-copy.ts';
import { shutDownGuests } from './guests.ts';
import {
  pollRehearsalGuest,
  isolatedContext,
  syncVerifiedFences,
  pollUntilFailedOver,
} from './isolated-failover.ts';
import type { RehearsalPlan } from './plan.ts';
import * as steps from './steps.ts';
import { guestsOn, slowShutdownText, tearDownRehearsal } from './teardown.ts';
import { createRehearsalVm } from './vm.ts';

/** After an operator aborts, how long to wait for guests that are shutting down. Later runs handle the rest. */
const SLOW_SHUTDOWN_MS = 60_000;
/** How long the starts of all guests may take once their node is back. */
const TEARDOWN_TIMEOUT_MS = 30 * MINUTE_MS;

export interface RehearsalResult {
  readonly operation: string;
  readonly cluster: string;
  readonly node: string;
  /** The node on which the guest recovered. */
  readonly to: string;
  /** The time in ms from the power cut until the guest ran there, and until the node had started its guests. */
  readonly backMs: number;
  readonly nodeMs: number;
  readonly text: string;
  /** Everything that could not be restored to its previous state. */
  readonly problems: readonly string[];
}

export interface RehearsalCallbacks {
  readonly operator: steps.Operator;
  /** Why this guest would not recover automatically if its node failed now; null if it would. */
  readonly predict: (own: ActContext, guest: ProtectedGuest) => Promise<string | null>;
}

/** On failure, tears down as far as possible before it throws. */
export async function rehearse(
  context: ActContext,
  plan: RehearsalPlan,
  callbacks: RehearsalCallbacks,
): Promise<RehearsalResult> {
  const { make, place, vmids, guests, held } = plan;
  const { cluster, node } = place;
  const until = context.runtime.clock.now() + steps.MAX_POWER_OFF_MS;
  const own = beginManualOperation(
    { ...context, operations: rehearsalJournals(context) },
    { ...make.guest, name: node },
    {
      kind: 'rehearsal',
      reason: `requested by ${callbacks.operator.name}`,
      action: null,
      data: {
        ...storedKind(make.copy),
        rehearsal: {
          cluster,
          node,
          cutAt: null,
          until,
          guests: [...guests],
          down: [],
          held: [...held],
          vmids: [...vmids],
        },
      },
    },
    { what: `rehearse a failure of ${node}`, steps: [] },
  );
  try {
    return await runRehearsalSteps(context, own, plan, callbacks);
  } catch (error) {
    if (!(error instanceof ProxwardenError) && own.signal?.aborted !== true) throw error;
    throw await abortRehearsal(own, plan, callbacks, error);
  }
}

/** A power cut would erase the test guest's config before this time, unless another node has it too. */
const WRITEBACK_MS = 35_000;

async function runRehearsalSteps(
  context: ActContext,
  own: OperationContext,
  plan: RehearsalPlan,
  callbacks: RehearsalCallbacks,
): Promise<RehearsalResult> {
  const { op, runtime } = own;
  const { make, place } = plan;
  const { guest, copy } = make;
  const { cluster, node } = place;
  const alone = isolatedContext(context, guest);
  const step = (name: string, run: Step['run']): Promise<void> => runStep(own, { name, run });
  const sinceCut = (): number => runtime.clock.now() - (rehearsalDataOf(op).cutAt ?? 0);

  const what = `made to rehearse the death of ${node}`;
  await (make.volid === null
    ? step('make a virtual machine', (c, r) => createRehearsalVm(c, r, make, what))
    : step('make a container', (c, r) => restoreTestCopy(c, r, make, what)));
  await step('start it', (c, r) => steps.startRehearsalGuest(c, r, plan));
  await step('back it up', async (c, r) => {
    const made = await createBackup({ ...c, guest }, r, { ...copy, purpose: 'of a new copy' });
    if (plan.isStandalone)
      await waitingFor(`${node} to write its configs to disk`, runtime.clock.sleep(WRITEBACK_MS, c.signal));
    return made.volid;
  });
  await step('look ahead', () => steps.assertWouldRecover(alone, guest, callbacks.predict));

  await steps.beginRehearsalMaintenance(own, callbacks.operator);
  await shutDownGuests(own, guestsOn(plan.guests, [node]));
  await step('last look', (c) => steps.assertReadyForPowerCut(c, copy.vmid));
  // These waits are named, or the terminal would show the requests to the node that is off.
  await step('cut the power', (c) => waitingFor(`${node} to power off`, steps.cutPower(c, plan)));

  await syncVerifiedFences(alone, context);
  let to = '';
  await step('come back', async () => {
    to = await waitingFor('the test guest to fail over', pollUntilFailedOver(alone, guest));
    return `the test guest is running on ${to}, ${formatDuration(sinceCut())} after power-off`;
  });
  const backMs = sinceCut();
  await step('power again', (c) =>
    waitingFor(`${node} to come back online`, steps.waitForNodeRecovery(c, plan, callbacks.operator)),
  );
  const nodeMs = sinceCut();
  await step('stay down', async (c) => {
    await pollRehearsalGuest(alone);
    const api = await quorateApi(c, cluster);
    const { status, onboot } = await api.guestDetail(node, copy.vmid, { signal: c.signal });
    if (status !== 'stopped' || onboot)
      throw new FailedError(
        `the original is ${status ?? 'in an unknown state'} and has onboot=${onboot ? 1 : 0}`,
      );
    // In a pair, the poll above may have had to stop it.
    return context.inventory.clusters[cluster]?.pair === undefined
      ? `the original stayed stopped when ${node} booted`
      : `the original on ${node} is stopped and has onboot=0`;
  });
  const { problems } = await tearDownRehearsal(own);
  // The node starts most guests itself when it boots, so no step reports them.
  const back = problems.length === 0 ? guestsOn(plan.guests, [node]).map(labelWithName) : [];
  const again =
    back.length === 0 ? '' : `; ${listed(back)} ${back.length === 1 ? 'is' : 'are'} running again`;
  const text = `the test guest was running on ${to} ${formatDuration(backMs)} after power-off, and ${node} was back online after ${formatDuration(nodeMs)}${again}; the ${fenceName(plan.fence)} fence device of ${node} works`;
  endManualOperation(own, 'done', [text, ...problems].join('; '));
  return { operation: op.id, cluster, node, to, backMs, nodeMs, text, problems };
}

/** Tears the rehearsal down, or leaves that to later runs. Returns the error to throw. */
async function abortRehearsal(
  own: OperationContext,
  plan: RehearsalPlan,
  { operator }: RehearsalCallbacks,
  error: unknown,
): Promise<ProxwardenError> {
  const { op, signal } = own;
  const { node, cutAt, down, until } = rehearsalDataOf(op);
  const ended = signal?.aborted === true || error instanceof steps.OperatorAbortError;
  const why = ended ? 'interrupted' : messageOf(error);
  const guests = guestsOn(rehearsalDataOf(op).guests, down).length;
  const rest = 'the next `proxwarden check-and-failover` starts its guests and cleans up';
  const later = `when ${node} is back online, ${rest}`;
  if (ended && cutAt !== null)
    return new FailedError(`${why}: ${node} may be powered off; once it is back online, ${rest}`, {
      hint: `run \`proxwarden fence on ${node} --yes ${node}\`, or press the node's power button`,
    });
  if (error instanceof steps.NodeNotRecoveredError)
    return new FailedError(`${why}; ${later}`, { cause: error });
  if (ended)
    operator.hears(
      'Cancelling the rehearsal and rolling back. Press Ctrl-C again to leave the rollback to the next run.',
    );
  try {
    const { problems, late } = await withCleanupSignal(
      own,
      async (patient) => {
        if (down.length > 0)
          await withHeartbeat(patient, () => steps.waitForNodeRecovery(patient, plan, operator));
        return tearDownRehearsal(patient, { patienceMs: ended ? SLOW_SHUTDOWN_MS : 0 });
      },
      steps.MAX_POWER_OFF_MS + TEARDOWN_TIMEOUT_MS,
    );
    const runs =
      late.length > 0
        ? slowShutdownText(late, until, own.runtime.clock.now())
        : guests === 0
          ? 'nothing was shut down'
          : 'the guests that were shut down are running again';
    const text = [why, runs, ...problems].join('; ');
    if (late.length === 0) endManualOperation(own, 'failed', text);
    const options = { hint: error instanceof ProxwardenError ? error.hint : undefined, cause: error };
    const message = `the rehearsal for ${node} did not complete: ${text}`;
    return error instanceof BlockedError
      ? new BlockedError(message, options)
      : new FailedError(message, options);
  } catch (trouble) {
    if (!(trouble instanceof ProxwardenError)) throw trouble;
    return new FailedError(`${why}; ${messageOf(trouble)}; ${later}`, { cause: trouble });
  }
}
