/**
 * Determines whether a node has self-fenced. A node with an active LRM has armed its watchdog, which resets the node
 * about 66 s after it loses quorum (docs/dev/proxmox.md, “Autostart block”). Proxmox's own HA manager
 * relies on this. Pure.
 *
 * The reset is proven only if the LRM was seen active while the node was online, with a resource that kept it active;
 * that was its last status; and it has written no status for long enough, by two clocks. It does not matter whether the
 * node was partitioned or lost power: either way nothing runs on it. The HA guard covers the node's recovery.
 */

import type { FenceStatus } from '../../model/cluster/fence-status.ts';
import type { LrmStatus } from '../../model/cluster/ha.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { State } from '../../model/state/state.ts';
import { formatDuration } from '../../util/units.ts';
import { isGuardEnforced, supportsHaRules, isHaStartRequested } from '../copies/ha-guard.ts';

/**
 * Counted from the first poll that showed the node offline. The reset takes at most 66 s, and the HA manager itself
 * waits 120 s (the agent lock); the remainder covers the time between two polls.
 */
const RESET_MS = 180_000;
/**
 * An LRM goes idle, and closes its watchdog, ten minutes after its last resource is gone. Within nine minutes it is
 * still armed.
 */
const ARMED_MS = 540_000;

export type WatchdogState = State['watchdogs'][string];

export interface WatchdogRead {
  readonly power: 'on' | 'off' | 'unknown';
  readonly detail: string;
  /** When the reset will count as proven, if the node stays unreachable until then. */
  readonly dueAt?: number;
}

/** Updates the recorded watchdog state of these nodes with this poll. */
export function updateWatchdogs(
  known: State['watchdogs'],
  view: ClusterView,
  nodes: readonly string[],
): void {
  // Use the view's time, so that both timestamps come from the same poll.
  const { lrms, at: now } = view;
  if (lrms === null || view.standalone || !view.quorate) return;
  for (const name of nodes) {
    const node = view.nodes.find((n) => n.name === name);
    if (node === undefined) continue;
    const place = nodeKey({ cluster: view.cluster, node: name });
    const lrmStatus = lrms.words.find((w) => w.node === name);
    const before = known[place];
    if (node.online) {
      if (lrmStatus !== undefined && reportsArmed(lrmStatus) && hasResource(view, name))
        known[place] = { armedAt: now, offline: null };
      // A node that is online without an active LRM has closed its watchdog. If it has only lost its last resource,
      // it has not done so yet.
      else if (lrmStatus === undefined || !reportsArmed(lrmStatus)) delete known[place];
      else if (before !== undefined) before.offline = null;
    } else if (before !== undefined && lrms.masterAt !== null && lrmStatus !== undefined) {
      // A newer LRM status means that the node was briefly online again, so the timer restarts.
      if (before.offline === null || before.offline.word !== lrmStatus.timestamp)
        before.offline = { since: now, masterAt: lrms.masterAt, word: lrmStatus.timestamp };
    }
  }
}

/** Reads the watchdog of node `name` as a fence: "off" once the node has certainly reset itself. */
export function readWatchdog(
  known: WatchdogState | undefined,
  view: ClusterView,
  name: string,
): WatchdogRead {
  const { lrms, at: now } = view;
  if (!isTestedVersion(view))
    return unknown(
      `watchdog fencing has not been tested on Proxmox VE ${view.version ?? '(unknown version)'}`,
    );
  if (lrms === null) return unknown('the state of the HA manager could not be read');
  const lrmStatus = lrms.words.find((w) => w.node === name);
  const message =
    lrmStatus === undefined
      ? 'nothing'
      : lrmStatus.mode === 'active'
        ? lrmStatus.state
        : `${lrmStatus.mode} mode`;
  if (view.nodes.find((n) => n.name === name)?.online === true)
    return isArmed(view, name)
      ? { power: 'on', detail: 'its watchdog is armed' }
      : {
          power: 'on',
          detail: `its watchdog is not armed because its HA service (LRM) reports ${message} or runs no guest that arms it`,
        };
  if (known === undefined)
    return unknown('its watchdog was not seen armed before the node stopped responding');
  if (lrmStatus === undefined || !reportsArmed(lrmStatus))
    return unknown(`its watchdog was not armed; its HA service (LRM) last reported ${message}`);
  const { offline, armedAt } = known;
  // The state has this record only from the next run on. Without it, this run is the first to see the node offline.
  const since = offline !== null && offline.word === lrmStatus.timestamp ? offline : null;
  const begun = since?.since ?? now;
  if (begun - armedAt > ARMED_MS || begun < armedAt)
    return unknown(
      `its watchdog was last seen armed ${formatDuration(Math.abs(begun - armedAt))} before the node went offline, and may have been disarmed in between`,
    );
  if (lrms.masterAt === null) return unknown('there is no active HA manager');
  const passed = since === null ? 0 : Math.min(now - since.since, lrms.masterAt - since.masterAt);
  if (passed >= RESET_MS)
    return {
      power: 'off',
      detail: `its watchdog was armed, and has had ${formatDuration(passed)} without quorum to reset the node`,
    };
  const leftMs = RESET_MS - Math.max(passed, 0);
  return {
    power: 'unknown',
    detail: `its watchdog was armed, and the node counts as fenced in ${formatDuration(leftMs)}`,
    dueAt: now + leftMs,
  };
}

/** Whether the LRM of a node that is online is active, and stays so: measured on 8.x only. */
export function isArmed(view: ClusterView, node: string): boolean {
  const lrmStatus = view.lrms?.words.find((w) => w.node === node);
  return (
    isTestedVersion(view) && lrmStatus !== undefined && reportsArmed(lrmStatus) && hasResource(view, node)
  );
}

/** The nodes that are online and would reset themselves without quorum, whatever has armed them. */
export function nodesWithArmedWatchdog({ lrms, nodes }: Pick<ClusterView, 'lrms' | 'nodes'>): string[] {
  const armed = (lrms?.words ?? []).filter(reportsArmed).map(({ node }) => node);
  return nodes.flatMap(({ name, online }) => (online && armed.includes(name) ? [name] : []));
}

/** Whether the watchdog's behaviour has been measured: only on 8.x, and not in the middle of an upgrade. */
function isTestedVersion(view: ClusterView): boolean {
  return view.version !== null && isGuardEnforced(view) && !supportsHaRules(view.version);
}

/** The reading of a watchdog whose timer is still running; null: there is none. */
export function pendingWatchdog(view: ClusterView, node: string): FenceStatus | null {
  return view.fences.find((f) => f.node === node && f.dueAt !== undefined) ?? null;
}

/** Why a node's watchdog, used as a fence, proves nothing. The text follows another reason; empty: there is none. */
export function watchdogText(view: ClusterView, node: string): string {
  const read = view.fences.find((f) => f.node === node && f.driver === 'ha-watchdog');
  return read === undefined || read.power === 'off' ? '' : `; ha-watchdog: ${read.detail}`;
}

/** Returns the observation as if the watchdog's timer had expired, to find out whether anything else blocks. */
export function withWatchdogOff(observation: Observation, view: ClusterView, node: string): Observation {
  const fences = view.fences.map((f) =>
    f.node === node && f.dueAt !== undefined ? { ...f, power: 'off' as const } : f,
  );
  return { ...observation, clusters: { ...observation.clusters, [view.cluster]: { ...view, fences } } };
}

function unknown(detail: string): WatchdogRead {
  return { power: 'unknown', detail };
}

/**
 * Whether the LRM reports an armed watchdog. In the modes `shutdown`, `restart` and `maintenance` it closes the
 * watchdog cleanly.
 */
export function reportsArmed({ state, mode }: LrmStatus): boolean {
  return state === 'active' && mode === 'active';
}

/** Whether the HA manager counts a resource on the node: a guest that is to run keeps the node's LRM active. */
function hasResource(view: ClusterView, node: string): boolean {
  return view.ha.some((entry) => {
    const [, type, vmid] = /^(ct|vm):(\d+)$/.exec(entry.sid) ?? [];
    return (
      isHaStartRequested(entry) &&
      view.guests.some(
        (g) => g.node === node && g.vmid === Number(vmid) && g.type === (type === 'ct' ? 'lxc' : 'qemu'),
      )
    );
  });
}
