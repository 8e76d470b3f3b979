/**
 * Reads the plugs of nodes that respond. A plug that reports "off" while its node keeps running does not feed that
 * node, and would later prove a disconnected node off.
 */

import { distrustFences, waitsForRehearsal } from '../../decide/nodes/wrong-plug.ts';
import { fenceDrivers, readAllPower } from '../../fence/driver.ts';
import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import type { ActContext } from '../operation/context.ts';
import { nodeResponds } from '../operation/steps.ts';

/** A node outlives its power for a moment, and a plug's status can lag behind its relay. */
const CONFIRM_DELAY_MS = 15_000;
const READ_INTERVAL_MS = 60_000;

/** Reads once a minute, however often polls run. */
export async function watchPlugs(context: ActContext, { clusters }: Observation): Promise<void> {
  const state = context.state.read();
  const [before, latest] = state.recentRuns.slice(-2).map((at) => Math.floor(at / READ_INTERVAL_MS));
  if (before === latest) return;
  const online = Object.values(clusters).flatMap(({ cluster, via, nodes }) =>
    nodes.flatMap(({ name, online: isOnline }) =>
      via !== null && isOnline ? [{ cluster, node: name }] : [],
    ),
  );
  await Promise.all(
    online.map(async (target) => {
      const place = nodeKey(target);
      if (waitsForRehearsal(state, place) || !(await misreports(context, target))) return;
      await context.state.update((s) => distrustFences(s, place, context.runtime.clock.now()));
      const text = `the fence device of ${target.node} reports power off while the node responds; the device is not trusted until ${textOf(proxwarden('rehearse', target.node))} passes`;
      context.reporter.report({ kind: 'note', level: 'warn', container: null, text });
    }),
  );
}

async function misreports(
  { inventory, apis, runtime, signal }: ActContext,
  target: Target,
): Promise<boolean> {
  const drivers = fenceDrivers(fencesOf(inventory, target), runtime);
  const readsOff = async (): Promise<boolean> =>
    (await readAllPower(drivers, runtime, signal)).some(({ power }) => power === 'off');
  const responds = (): Promise<boolean> => nodeResponds({ apis, signal }, target);
  // Checking for a response first avoids the delay if the node has just lost power.
  if (!(await readsOff()) || !(await responds())) return false;
  await runtime.clock.sleep(CONFIRM_DELAY_MS, signal);
  return (await responds()) && (await readsOff());
}
