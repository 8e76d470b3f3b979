/** Powers a node off, and believes that only after a status read confirms it. Rule 5 is checked right before. */
import { nodeInMaintenance } from '../../decide/suspensions.ts';
import { whyNotFence } from '../../decide/nodes/may-fence.ts';
import { fenceDoubt } from '../../decide/nodes/wrong-plug.ts';
import { findOffReading } from '../../model/inventory/fence.ts';
import { BlockedError } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { fenceDrivers, readAllPower } from '../../fence/driver.ts';
import type { FenceDriver } from '../../fence/switch.ts';
import { repeatUnansweredChecks } from '../../observe/check-timeouts.ts';
import { beginFenceAttempt, manualFenceAdvice, endFenceAttempt } from './shared-attempt.ts';
import { fencesOf } from '../../model/cluster/node-key.ts';
import { switchPower } from './switch-power.ts';
import { isPaired, peerKey } from '../../decide/nodes/pair.ts';

const SLOW_MS = 1_000;

/**
 * Powers `node` off with the first driver that then reads "off" while no other driver contradicts it. Idempotent: a node that
 * reads off is left alone, and of several failovers from it only one gives the order. Throws BlockedError when rule 5 forbids
 * it, or when no driver gets the node off.
 */
export async function fenceNode(context: ActContext, guest: ProtectedGuest, at: Target): Promise<string> {
  const { inventory, runtime } = context;
  const { cluster, node } = at;
  const drivers = fenceDrivers(fencesOf(inventory, at), runtime);
  const place = `${cluster}/${node}`;
  const off = await beginFenceAttempt({
    context,
    guest,
    place,
    drivers: drivers.length,
    isOff: async () => {
      const already = findOffReading(await readAllPower(drivers, runtime, context.signal));
      return already === null ? null : `${node} is off already (${already.driver}: ${already.detail})`;
    },
    allowed: () => assertMayFence(context, guest, at),
  });
  if (off !== null) {
    // The order may be ours, from a run that was killed before it could read the result back.
    if (hasUnconfirmedCommand(context.state.read(), place)) await recordPoweredOff(context, place);
    return off;
  }
  try {
    return await powerOff(context, guest, at, drivers);
  } finally {
    await endFenceAttempt(context, guest, place);
  }
}

async function powerOff(
  context: ActContext,
  guest: ProtectedGuest,
  at: Target,
  drivers: readonly FenceDriver[],
): Promise<string> {
  const { runtime, state, signal } = context;
  const { cluster, node } = at;
  const place = `${cluster}/${node}`;
  const failures: string[] = [];
  for (const [index, driver] of drivers.entries()) {
    // During the wait for an earlier driver, the node may have come back, or another one may have vanished.
    if (index > 0) {
      await assertMayFence(context, guest, at);
      await state.update((s) => {
        const record = s.fenced[place];
        if (record !== undefined) record.at = runtime.clock.now();
      });
    }
    const { trouble, read: last } = await switchPower(context, driver, {
      send: () => driver.off(signal),
      isDone: (power) => power === 'off',
    });
    const against =
      last.power === 'off'
        ? (await readAllPower(drivers.toSpliced(index, 1), runtime, signal)).find(
            (read) => read.power === 'on',
          )
        : undefined;
    if (last.power === 'off' && against === undefined) {
      await recordPoweredOff(context, place);
      return `${node} is off: ${driver.name} has read back ${last.detail}`;
    }
    if (against !== undefined) {
      failures.push(
        `${driver.name}: off (${last.detail}), but ${against.driver} still says on (${against.detail})`,
      );
      continue;
    }
    const order = trouble ?? 'told to switch off';
    failures.push(
      `${driver.name}: ${order}${trouble !== null && last.power === 'unknown' ? '' : `, and the status still says ${last.power} (${last.detail})`}`,
    );
  }
  throw new BlockedError(
    `${node} could not be powered off: ${failures.join('; ') || 'it has no fence driver'}`,
    {
      hint: manualFenceAdvice(place),
    },
  );
}

/** Whether an order was given in this outage whose result nobody has read back. */
function hasUnconfirmedCommand({ fenced, lastSeenOnline }: State, place: string): boolean {
  const last = fenced[place];
  return last !== undefined && last.offAt === undefined && (lastSeenOnline[place] ?? 0) <= last.at;
}

async function recordPoweredOff({ state, runtime }: ActContext, place: string): Promise<void> {
  await state.update((s) => {
    const record = s.fenced[place];
    if (record === undefined) return;
    delete record.failed;
    record.offAt = runtime.clock.now();
  });
}

/**
 * Checks whether rule 5 allows the fence now, and whether somebody is at work on the node. Returns the other nodes that are
 * online. Throws BlockedError.
 */
async function assertMayFence(
  context: ActContext,
  guest: ProtectedGuest,
  { cluster, node }: Target,
): Promise<string[]> {
  const { inventory, runtime, signal, silences, state } = context;
  const startedAt = runtime.clock.now();
  const observation = await observeGuestFresh(context, guest, { neighbours: true, backups: false });
  // A fence device that doesn't respond delays the observation by seconds, in which the node may have returned.
  if (runtime.clock.now() - startedAt > SLOW_MS && silences !== undefined)
    observation.probes = await repeatUnansweredChecks(observation.probes, inventory.guests, {
      runtime,
      signal,
      silences,
    });
  const view = observation.clusters[cluster];
  const now = runtime.clock.now();
  const forbidden =
    view === undefined
      ? `cluster ${cluster} can't be seen`
      : (fenceDoubt(state.read(), view, node)?.why ??
        whyNotFence({ inventory, observation, state: state.read() }, view, node) ??
        nodeInMaintenance({ state: state.read(), observation, now }, { cluster, node })?.why);
  if (forbidden !== undefined || view === undefined)
    throw new BlockedError(`${node} is not powered off: ${forbidden ?? ''}`);
  const config = inventory.clusters[cluster];
  if (isPaired(config)) return [peerKey(config)];
  return view.nodes.filter((n) => n.online && n.name !== node).map((n) => n.name);
}
