/** The files of an upgraded node that waits for the others (decide/nodes/upgrade.ts). Throws StateError. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { STATE_FORMAT } from '../../model/state/release.ts';
import type { State } from '../../model/state/state.ts';
import { UpgradeWait } from '../../model/state/upgrade-wait.ts';
import { UPGRADED_PREFIX } from '../directory/conversion.ts';
import { DurableJson, fileFailure, readText, writeDurable } from '../directory/durable.ts';
import { installedNodes, lastPollOn } from '../installed-nodes.ts';

type Polls = Pick<State, 'runners'>;

/**
 * The marker contains the time of the node's last poll, so any later poll of the older release voids it. Its format tells
 * it from that of a node that still waits in an earlier upgrade.
 */
function markerText(state: Polls, node: string): string {
  return `${lastPollOn(state, node)} ${STATE_FORMAT}\n`;
}

/** The installed nodes that have been upgraded, although the state in `dir` still has the earlier format. */
export function upgradedNodes(dir: string, state: Polls): string[] {
  return installedNodes(state).filter(
    (node) => readText(join(dir, UPGRADED_PREFIX + node)) === markerText(state, node),
  );
}

export function markUpgraded(dir: string, state: Polls, node: string): void {
  const [path, text] = [join(dir, UPGRADED_PREFIX + node), markerText(state, node)];
  if (readText(path) !== text) writeDurable(path, text);
}

/** `local`: the node's own directory. */
export function upgradeWaitFile(local: string): DurableJson<UpgradeWait> {
  return new DurableJson(join(local, 'upgrade.json'), {
    schema: UpgradeWait,
    version: 1,
    ifDamaged: 'absent',
    what: 'record of an upgrade',
    advice: 'move the file away',
  });
}

export function forgetUpgradeWait(local: string): void {
  const { path } = upgradeWaitFile(local);
  try {
    rmSync(path, { force: true });
  } catch (error) {
    throw fileFailure(path, `remove ${path}`, error);
  }
}
