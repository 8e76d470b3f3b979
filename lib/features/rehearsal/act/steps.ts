/** The steps that only rehearsals have. */

import { armedNodes, disarmWatchdog } from '../../../act/fence/disarm-watchdog.ts';
import { powerOffManually, powerOnManually } from '../../../act/fence/manual-power.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { rehearsalDataOf } from '../../../act/operation/journals.ts';
import { setConfig } from '../../../act/operation/read-back.ts';
import { quorateApi, runStep, type OperationContext } from '../../../act/operation/steps.ts';
import { powerSwitches, readPower } from '../../../fence/driver.ts';
import { fenceName } from '../../../model/inventory/fence.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { StepRecord } from '../../../model/operation.ts';
import { labelWithName } from '../../../model/rehearsal.ts';
import {
  BlockedError,
  FailedError,
  messageOf,
  ProxwardenError,
  rethrowUnlessExpected,
} from '../../../util/errors.ts';
import { pollUntil } from '../../../util/poll.ts';
import { listed } from '../../../util/text.ts';
import { formatDuration, formatUntil, MINUTE_MS } from '../../../util/units.ts';
import { startTestCopy } from '../../drill/act/test-copy.ts';
import { pollRehearsalGuest } from './isolated-failover.ts';
import type { RehearsalPlan } from './plan.ts';
import { endRehearsalMaintenance, whyTeardownWaits } from './teardown.ts';

/** How long the node may be without power. After that its guests are failed over as for any failed node. */
export const MAX_POWER_OFF_MS = 30 * MINUTE_MS;
/** An LRM closes its watchdog ten minutes after its last HA entry is gone, and the manager takes some time, too. */
const ARMED_MS = 15 * MINUTE_MS;
/** The cluster's lists of running guests are some ten seconds old. */
const LISTED_WITHIN_MS = 30_000;
const POLL_INTERVAL_MS = 2_000;

/** The operator at the terminal. */
export interface Operator {
  readonly name: string;
  /** Resolves to true if the operator agrees, false if they abort the rehearsal. Rejects when the signal aborts. */
  readonly confirm: (question: string, signal: AbortSignal) => Promise<boolean>;
  readonly hears: (text: string) => void;
}

/** The operator pressed Ctrl-C at a prompt. */
export class OperatorAbortError extends FailedError {}

/** The node did not recover in time. */
export class NodeNotRecoveredError extends FailedError {}

/** Starts the rehearsal guest. Like a real guest, its original starts on boot unless something keeps it stopped. */
export async function startRehearsalGuest(
  context: OperationContext,
  record: StepRecord,
  { make }: RehearsalPlan,
): Promise<string> {
  const { copy, guest } = make;
  if (guest.failover.autostart !== 'proxwarden')
    await setConfig(context, await quorateApi(context, copy.cluster), copy, { onboot: true });
  return startTestCopy(context, record, make);
}

/** Throws BlockedError if the guest would not recover, before any real guest is shut down. */
export async function assertWouldRecover(
  own: ActContext,
  guest: ProtectedGuest,
  foresee: (own: ActContext, guest: ProtectedGuest) => Promise<string | null>,
): Promise<string> {
  const { verdict } = await pollRehearsalGuest(own);
  if (verdict.kind !== 'healthy') throw new FailedError(`the test guest is not running: ${verdict.reason}`);
  const why = await foresee(own, guest);
  if (why !== null)
    throw new BlockedError(`the test guest would not fail over automatically: ${why}`, {
      hint: 'run `proxwarden doctor` to see what is missing',
    });
  return 'the test guest would fail over automatically';
}

/**
 * Puts the guests in maintenance, so that no run counts their downtime as a failure. First, a node that would be left
 * alone must close its watchdog, which would otherwise reset it during the rehearsal. Throws BlockedError if it
 * doesn't.
 */
export async function beginRehearsalMaintenance(
  context: OperationContext,
  operator: Operator,
): Promise<void> {
  const { op, operations, state, runtime } = context;
  const { name: by } = operator;
  const data = rehearsalDataOf(op);
  const { cluster, node, held } = data;
  const armed = (await armedNodes(context, cluster)).filter((name) => name !== node);
  if (armed.length > 0) {
    operator.hears(
      `The HA watchdog of ${listed(armed)} is armed and would trigger a reset when ${node} is powered off. Waiting for it to disarm, which may take ten minutes.`,
    );
    await runStep(context, {
      name: 'wait for the watchdog',
      run: (c) => waitUntilDisarmed(c, cluster, armed),
    });
  }
  const since = runtime.clock.now();
  data.until = since + MAX_POWER_OFF_MS;
  data.down = [node];
  operations.save(op);
  const reason = `rehearsal of a failure of ${node}`;
  await state.update((s) => {
    for (const name of held) s.maintenance[name] ??= { since, until: data.until, by, reason };
  });
}

/** Disarms these nodes' watchdogs, or waits until they close on their own. Throws BlockedError if one does not. */
async function waitUntilDisarmed(
  context: ActContext,
  cluster: string,
  nodes: readonly string[],
): Promise<string> {
  const { clock } = context.runtime;
  const reasons = new Map<string, string>();
  for (const node of nodes) {
    const why = await disarmWatchdog(context, { cluster, node });
    if (why !== null) reasons.set(node, why);
  }
  const armed = await pollUntil(clock, context.signal, {
    what: 'the HA watchdog to be disarmed',
    everyMs: POLL_INTERVAL_MS,
    limitMs: ARMED_MS,
    read: async () => (await armedNodes(context, cluster)).filter((node) => nodes.includes(node)),
    isDone: (left) => left.length === 0,
  });
  if (armed.length === 0) return `the HA watchdog of ${listed(nodes)} is disarmed`;
  throw new BlockedError(
    `the HA watchdog of ${listed(armed)} is still armed after ${formatDuration(ARMED_MS)} and would trigger a reset (${listed([...reasons.values()])})`,
    {
      hint: 'run `ha-manager status` on a node to find the HA-managed guest, and `proxwarden doctor` for the fix',
    },
  );
}

/** The final check before the power is cut. Throws BlockedError. */
export async function assertReadyForPowerCut(context: OperationContext, own: number): Promise<string> {
  const { op, runtime, signal } = context;
  const { clock } = runtime;
  const { cluster, node } = rehearsalDataOf(op);
  const activeGuests = async () => {
    const api = await quorateApi(context, cluster);
    const [{ guests }, live] = await Promise.all([api.resources({ signal }), api.netstat(node, { signal })]);
    return guests.filter(
      (guest) =>
        guest.node === node &&
        guest.vmid !== own &&
        // A guest that is being restored or backed up would stay locked when its node loses its power.
        (guest.status === 'running' || guest.lock !== null || live.includes(guest.vmid)),
    );
  };
  const others = await pollUntil(clock, signal, {
    what: `the guests of ${node} to stop`,
    everyMs: POLL_INTERVAL_MS,
    limitMs: LISTED_WITHIN_MS,
    read: activeGuests,
    isDone: (left) => left.length === 0,
  });
  if (others.length === 0) return `only the test guest is running on ${node}`;
  throw new BlockedError(
    `refusing to power off ${node}: ${listed(others.map((guest) => `${labelWithName(guest)} ${guest.lock === null ? 'is still running' : `is locked (${guest.lock})`}`))}`,
  );
}

/** Cuts the power. Throws FailedError if the node stays online, after switching the fence device on again. */
export async function cutPower(context: OperationContext, plan: RehearsalPlan): Promise<string> {
  const { op, operations, runtime, signal } = context;
  const { place, fence } = plan;
  const data = rehearsalDataOf(op);
  data.cutAt = runtime.clock.now();
  operations.save(op);
  try {
    return await powerOffManually(context, {
      place,
      yes: place.node,
      driver: fenceName(fence),
      dryRun: false,
    });
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    // If another node lost power instead, its guests must be restarted too.
    const online = await readOnlineNodes(context);
    data.down = [...new Set(data.guests.map(({ node }) => node))].filter(
      (node) => node === place.node || !online.includes(node),
    );
    operations.save(op);
    const others = data.down.filter((node) => node !== place.node);
    const instead = others.length === 0 ? '' : `; ${listed(others)} lost power instead`;
    throw new FailedError(`${messageOf(error)}${instead}${await restorePower(context, plan)}`, {
      hint: error.hint,
      cause: error,
    });
  }
}

/** The nodes that any responding endpoint reports as online. */
async function readOnlineNodes({ apis, op, signal }: OperationContext): Promise<readonly string[]> {
  const api = apis.get(rehearsalDataOf(op).cluster);
  if (api === undefined) return [];
  const views = await Promise.all(api.endpoints.map((endpoint) => api.endpointView(endpoint, { signal })));
  return views.flatMap((view) => (view.ok ? view.online : []));
}

/** Switches the fence device on again, whichever machine lost power. Returns a suffix for the error message. */
async function restorePower(context: OperationContext, plan: RehearsalPlan): Promise<string> {
  const { runtime, signal } = context;
  const [power] = powerSwitches([plan.fence], runtime);
  if (power === undefined || (await readPower(power, runtime.clock, signal)).power !== 'off') return '';
  if (!plan.givesPower) return '; switch the fence device back on manually';
  try {
    await switchOn(context, plan);
    return '; the fence device is switched on again';
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    return `; switch the fence device back on manually (${messageOf(error)})`;
  }
}

function switchOn(context: OperationContext, { place, fence }: RehearsalPlan): Promise<string> {
  return powerOnManually(context, { place, yes: place.node, driver: fenceName(fence), dryRun: false });
}

/**
 * Waits until the node, and any other that went down, has started its guests. Throws OperatorAbortError, or
 * NodeNotRecoveredError on timeout; its guests are then failed over as for any failed node.
 */
export async function waitForNodeRecovery(
  context: OperationContext,
  plan: RehearsalPlan,
  operator: Operator,
): Promise<string> {
  const { op, apis, runtime, signal } = context;
  const { clock } = runtime;
  const { cluster, node, until } = rehearsalDataOf(op);
  const over = new AbortController();
  let ended = false;
  async function ask(): Promise<void> {
    const rest = `You have ${formatUntil(until, clock.now())}`;
    if (!plan.givesPower)
      return operator.hears(
        `Power on ${node} now: switch its plug on, and press its power button if necessary. ${rest}.`,
      );
    ended = !(await operator.confirm(`${rest}. Press Enter to power on ${node}.`, over.signal));
    if (ended) return;
    try {
      operator.hears(await switchOn(context, plan));
    } catch (error) {
      // Also after an interruption, the operator must learn that the node still has no power.
      if (!(error instanceof ProxwardenError)) throw error;
      operator.hears(`${messageOf(error)}. Power on ${node} manually.`);
    }
  }
  const dead = (await apis.get(cluster)?.nodeAnswers(node, { signal })) !== true;
  const asked = dead ? ask() : Promise.resolve();
  // The prompt needs no answer once the node is online again.
  asked.catch(() => undefined);
  try {
    for (;;) {
      if ((await whyTeardownWaits(context)) === null) return `${node} is back online`;
      if (ended) throw new OperatorAbortError('interrupted');
      if (clock.now() >= until) {
        await endRehearsalMaintenance(context);
        throw new NodeNotRecoveredError(
          `${node} did not recover within ${formatDuration(MAX_POWER_OFF_MS)} and is now treated as failed; its guests will be failed over from their backups`,
        );
      }
      await clock.sleep(POLL_INTERVAL_MS, signal);
    }
  } finally {
    over.abort();
  }
}
