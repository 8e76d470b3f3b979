/** Alerts for watchdogs that would fence no node, and for nodes that they have reset. Pure. */

import type { RunResult } from '../../act/check-and-failover.ts';
import { armingAdvice, QDEVICE_RISK } from '../../decide/nodes/watchdog-advice.ts';
import { readWatchdog, watchdogNodes, type WatchdogInput } from '../../decide/nodes/watchdog.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { NodeView } from '../../model/cluster/observation.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../util/units.ts';
import type { Alert } from './notices.ts';

/** A node arms itself within about two minutes of a reboot or an update. */
const UNARMED_MS = 10 * MINUTE_MS;

export function watchdogAlerts({ state, observation }: RunResult, { clusters }: Inventory): Alert[] {
  return Object.values(clusters).flatMap((cluster): Alert[] => {
    const [view, names] = [observation.clusters[cluster.name], watchdogNodes(cluster)];
    if (view === undefined || names.length === 0) return [];
    const key = `disarmed ${cluster.name}`;
    // The network work itself hides the cluster, which must not read as "armed again".
    if (view.lrms === null ? Object.hasOwn(state.needs, key) : view.lrms.disarm !== undefined)
      return [
        {
          key,
          container: null,
          title: `the watchdogs of ${cluster.name} are disarmed`,
          text: 'no watchdog would fence a failed node',
          next: `after the network work, run \`proxwarden fence arm ${cluster.name}\``,
          delayMs: UNARMED_MS,
          reminderMs: 6 * HOUR_MS,
        },
      ];
    return view.nodes
      .filter(({ name }) => names.includes(name))
      .flatMap((node) => nodeAlert({ state, cluster, view }, node) ?? []);
  });
}

function nodeAlert(
  input: WatchdogInput & Pick<RunResult, 'state'>,
  { name: node, online, isIsolated }: NodeView,
): Alert | null {
  const { view } = input;
  const place = nodeKey({ cluster: view.cluster, node });
  const { power, detail, isArmed } = readWatchdog(input, node);
  const common = { container: null, reminderMs: DAY_MS };
  if (online && isArmed !== true)
    return {
      ...common,
      key: `unarmed ${place}`,
      title: `the watchdog would not fence ${node}`,
      text: detail,
      next: armingAdvice(view, node),
      delayMs: UNARMED_MS,
    };
  const reset = { ...common, key: `reset ${place}`, joins: 'move' as const };
  // Neither a failed read nor another host's slower poll ends the alert.
  const isOpen = !online && Object.hasOwn(input.state.needs, reset.key);
  if (power !== 'off' && !isOpen) return null;
  // One of two nodes has quorum only through a QDevice.
  if (view.nodes.length === 2)
    return {
      ...reset,
      title: `make sure that ${node} is powered off`,
      text: QDEVICE_RISK,
      next: `power off ${node}. After the repair, power it on only while the other node is online`,
    };
  return isIsolated === true || isOpen
    ? {
        ...reset,
        title: `${node} was reset, and has no quorum`,
        text: 'the node has booted, but its corosync link is down',
        next: `repair that link. Do not lower the expected votes on ${node}, because it would start its old guests`,
      }
    : null;
}
