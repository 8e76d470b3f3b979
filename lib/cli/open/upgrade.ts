/** Converts a state that the nodes share, as soon as this node may (decide/nodes/upgrade.ts). */

import { measuredIntervalMs } from '../../decide/health/poll-rate.ts';
import { awaitedNodes } from '../../decide/nodes/upgrade.ts';
import { outdatedRefusal, twoNodesOf, type TwoNodes } from '../../decide/two-nodes/lone-node.ts';
import type { Runtime } from '../../model/runtime.ts';
import { STATE_FORMAT } from '../../model/state/release.ts';
import type { State } from '../../model/state/state.ts';
import type { UpgradeWait } from '../../model/state/upgrade-wait.ts';
import { conversionRefusal } from '../../state/directory/conversion.ts';
import { stateLocation } from '../../state/directory/location.ts';
import { readMembership } from '../../state/directory/members.ts';
import { installedNodes, lastPollOn } from '../../state/installed-nodes.ts';
import { isolationOf, isSharedByNodes, recordDir } from '../../state/on-nodes/local-record.ts';
import { upgradedNodes, upgradeWaitFile } from '../../state/on-nodes/upgrade.ts';
import { hasEarlierFormat, openState } from '../../state/store.ts';
import { textOf } from '../../util/advice.ts';
import { StateError } from '../../util/errors.ts';
import { findIsolation } from './local-record.ts';

export type UpgradeObstacle =
  | { readonly kind: 'older-nodes'; readonly onlineSince: UpgradeWait['onlineSince'] }
  /** This node is alone, and has missed a failover. Its database may win, and its peer could repair no newer format. */
  | { readonly kind: 'outdated'; readonly nodes: TwoNodes; readonly why: string };

function awaitsConversion(dir: string): boolean {
  const place = stateLocation(dir);
  return isSharedByNodes(place) && hasEarlierFormat(place.dir);
}

/** What a command that writes would be told while this node has not taken over the state; null: nothing. */
export function upgradeWarning(dir: string, state: State): string | null {
  const refusal = awaitsConversion(dir) ? conversionRefusal(state) : null;
  return refusal && `${refusal.message}; to change anything, ${textOf(refusal.hint ?? '')}`;
}

/** Why a node with quorum must not convert the state; null: it may, or need not. */
export function findUpgradeObstacle(dir: string, runtime: Runtime): UpgradeObstacle | null {
  if (!awaitsConversion(dir)) return null;
  const shared = openState(dir, runtime);
  const [state, record] = [shared.read(), readRecord(shared.local, runtime)];
  const { node, online } = readMembership();
  // An older database has replaced the one in which this node had taken over. Only this node can repair that.
  if ((record?.ownNode?.polledAt ?? 0) > (lastPollOn(state, node) ?? Infinity)) return null;
  const upgraded = [node, ...upgradedNodes(shared.dir, state)];
  const onlineSince = awaitedNodes({
    state,
    older: installedNodes(state).filter((name) => online.includes(name) && !upgraded.includes(name)),
    before: upgradeWaitFile(shared.local).read(),
    intervalMs: measuredIntervalMs(state.recentRuns),
    now: runtime.clock.now(),
  });
  if (Object.keys(onlineSince).length > 0) return { kind: 'older-nodes', onlineSince };
  const nodes = online.length === 1 ? twoNodesOf(state, node) : null;
  const refusal = nodes && outdatedRefusal(record ?? state, nodes);
  return nodes === null || refusal === null ? null : { kind: 'outdated', nodes, why: refusal.why };
}

/** Null: it is damaged, which each run reports. */
function readRecord(local: string, runtime: Runtime): State | null {
  try {
    return openState(recordDir(local), runtime).read();
  } catch (error) {
    if (error instanceof StateError) return null;
    throw error;
  }
}

/**
 * Does nothing while there is an obstacle, or this node is isolated. `isCleared`: an operator has cleared this node's
 * boot, so only the older nodes count. Returns whether it has converted the state.
 */
export async function convertIfDue(
  dir: string,
  runtime: Runtime,
  { isCleared = false } = {},
): Promise<boolean> {
  if (!awaitsConversion(dir) || isolationOf(dir) !== null) return false;
  const obstacle = findUpgradeObstacle(dir, runtime);
  if (obstacle?.kind === 'older-nodes') return false;
  if (!isCleared && (obstacle !== null || (await findIsolation(dir, runtime)) !== null)) return false;
  const shared = openState(dir, runtime, { mayConvert: true });
  await shared.update((state) => {
    const others = upgradedNodes(shared.dir, state).filter((node) => node !== readMembership().node);
    for (const [node, release] of Object.entries(state.releases ?? {}))
      if (others.includes(node)) release.format = STATE_FORMAT;
  });
  return true;
}
