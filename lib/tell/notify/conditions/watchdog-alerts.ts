/** Alerts for watchdogs that would fence no node or reset a working one, and for nodes that they have reset. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { isQueued } from '../../../decide/gate.ts';
import { ensureOff } from '../../../decide/remedies/failed-node.ts';
import { disarmWithoutSpareVote, hasSpareVote } from '../../../decide/remedies/watchdog.ts';
import {
  armingAdvice,
  FASTER_POLLS,
  noSpareVoteWarning,
  QDEVICE_RISK,
  rearmingAdvice,
} from '../../../decide/watchdog/advice.ts';
import {
  isPolledSlowly,
  nodesWithArmedWatchdog,
  POLLS_TOO_SLOW,
  readWatchdog,
  watchdogNodes,
  type WatchdogInput,
  type WatchdogRead,
} from '../../../decide/watchdog/self-fence.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import type { NodeView } from '../../../model/cluster/observation.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { Operation } from '../../../model/operation.ts';
import { installedNodes } from '../../../state/installed-nodes.ts';
import { advice } from '../../../util/advice.ts';
import { listed } from '../../../util/text.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, WEEK_MS } from '../../../util/units.ts';
import type { Alert } from '../facts/notices.ts';

type Input = WatchdogInput & Pick<RunResult, 'state'>;

/** A node arms itself within about two minutes of a reboot or an update. */
const ARMING_MS = 3 * MINUTE_MS;
const UNARMED_MS = 10 * MINUTE_MS;

export function watchdogAlerts(
  result: RunResult,
  { clusters }: Inventory,
  running: readonly Operation[],
): Alert[] {
  const { state, observation, decisions } = result;
  const isRecovering =
    running.some(({ kind }) => kind === 'failover') ||
    decisions.some((decision) => decision.kind === 'failover' || isQueued(decision));
  return Object.values(clusters).flatMap((cluster): Alert[] => {
    const [view, names] = [observation.clusters[cluster.name], watchdogNodes(cluster)];
    if (view === undefined || names.length === 0) return [];
    const input = { state, cluster, view };
    const disarmed = disarmedAlert(input);
    const reads = names.map((node) => readWatchdog(input, node));
    const nodes = view.nodes.filter(
      ({ name, online }) => names.includes(name) && (disarmed === null || !online),
    );
    return [
      disarmed ?? spareVoteAlert(input, reads, isRecovering),
      slowPollsAlert(input),
      ...nodes.map((node) => nodeAlert(input, node)),
    ].filter((alert) => alert !== null);
  });
}

function disarmedAlert({ state, view }: Input): Alert | null {
  const { cluster, lrms } = view;
  const key = `disarmed ${cluster}` as const;
  // The network work itself hides the cluster, which must not read as "armed again".
  if (lrms === null ? !Object.hasOwn(state.needs, key) : lrms.disarm === undefined) return null;
  const canArm = hasSpareVote(state, cluster);
  return {
    key,
    container: null,
    text: canArm
      ? 'no watchdog would fence a failed node, although the cluster can lose one again'
      : 'the cluster cannot lose another node, and Proxmox HA starts and recovers no guest',
    // A command in an alert is one to run now.
    next: canArm
      ? rearmingAdvice(state, cluster)
      : `${returnAdvice(view)}. ProxWarden then asks you to arm the watchdogs`,
    // The return of the vote is news.
    parts: canArm ? ['spare vote'] : [],
    // Whoever has disarmed them for the missing vote knows that it is missing.
    delayMs: canArm ? UNARMED_MS : DAY_MS,
    reminderMs: canArm ? 6 * HOUR_MS : WEEK_MS,
  };
}

function spareVoteAlert(
  { state, view }: Input,
  reads: readonly WatchdogRead[],
  isRecovering: boolean,
): Alert | null {
  const { cluster } = view;
  const key = `no-spare-vote ${cluster}` as const;
  const disarm = disarmWithoutSpareVote(state, cluster);
  // Disarming would withdraw a proof that has not expired yet.
  const isEarly = isRecovering || reads.some(({ dueAt }) => dueAt !== undefined);
  const isArmed =
    view.lrms === null ? Object.hasOwn(state.needs, key) : nodesWithArmedWatchdog(view).length > 0;
  if (disarm === null || !isArmed) return null;
  // Without a proof, the missing node may only be rebooting.
  const delayMs = reads.some(({ power }) => power === 'off') ? 0 : UNARMED_MS;
  return {
    key,
    container: null,
    text: `${cluster} has no spare vote: ${noSpareVoteWarning(state.neededVoters?.[cluster] ?? [])}`,
    ...(isEarly || !view.quorate
      ? { delayMs: Infinity }
      : { delayMs, next: advice`${returnAdvice(view)}. If you cannot, ${disarm}` ?? undefined }),
    reminderMs: WEEK_MS,
  };
}

function returnAdvice({ nodes }: Input['view']): string {
  const offline = nodes.flatMap(({ name, online }) => (online ? [] : name));
  return `bring ${offline.length === 0 ? 'the QDevice' : listed(offline)} back online`;
}

function slowPollsAlert({ state, view: { cluster } }: Input): Alert | null {
  if (!isPolledSlowly(state, cluster)) return null;
  return {
    key: `slow-polls ${cluster}`,
    container: null,
    text: `${POLLS_TOO_SLOW}, so a failover that relies on it needs your confirmation`,
    next: FASTER_POLLS,
    delayMs: UNARMED_MS,
    reminderMs: Infinity,
  };
}

function nodeAlert(input: Input, { name: node, online, isIsolated, uptimeSeconds }: NodeView): Alert | null {
  const { view } = input;
  const place = nodeKey({ cluster: view.cluster, node });
  const { power, detail, isArmed, needsFasterPolls } = readWatchdog(input, node);
  const common = { container: null, reminderMs: DAY_MS };
  if (online && isArmed !== true && needsFasterPolls !== true) {
    const key = `unarmed ${place}` as const;
    // `status` would advise a repair at once.
    const isArming = uptimeSeconds !== null && uptimeSeconds * 1000 < ARMING_MS;
    if (isArming && !Object.hasOwn(input.state.needs, key)) return null;
    return { ...common, key, text: detail, next: armingAdvice(view, node), delayMs: UNARMED_MS };
  }
  const reset = { ...common, key: `reset ${place}` } as const;
  // Neither a failed read nor another host's slower poll ends the alert.
  const isOpen = !online && Object.hasOwn(input.state.needs, reset.key);
  if (power !== 'off' && !isOpen) return null;
  const off = ensureOff(
    { observation: { clusters: { [view.cluster]: view } } },
    { cluster: view.cluster, node },
  );
  // One of two nodes has quorum only through a QDevice.
  if (view.nodes.length === 2 && off !== null && !installedNodes(input.state).includes(node))
    return {
      ...reset,
      about: { kind: 'reset-with-qdevice' },
      text: QDEVICE_RISK,
      next: advice`${off}. After the repair, power it on only while the other node is online` ?? undefined,
    };
  return isIsolated === true || isOpen
    ? {
        ...reset,
        text: 'the node has booted, but its corosync link is down',
        next: `check the network cable and the corosync link of ${node}. Do not lower the expected votes on ${node}, because it could start its old guests`,
      }
    : null;
}
