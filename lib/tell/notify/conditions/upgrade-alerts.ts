/** The alerts and steps of an upgrade that has not reached all nodes. Pure. */

import type { TwoNodes } from '../../../decide/two-nodes/lone-node.ts';
import type { State } from '../../../model/state/state.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { onNode, toRun } from '../../../model/steps/steps.ts';
import { nodesToUpgrade } from '../../../state/installed-nodes.ts';
import { advice, type Advice } from '../../../util/advice.ts';
import { listed } from '../../../util/text.ts';
import { DAY_MS, HOUR_MS } from '../../../util/units.ts';
import type { Alert } from '../facts/notices.ts';

const LIST_MAX = 30;

function upgradeStep(upgraded: string): Advice {
  return toRun(onNode(upgraded, proxwarden('install', [], { 'all-nodes': true })));
}

/** Null: `node` can read the state. `upgraded`: a node that has the new release. */
export function stepForOlderNode(state: State, node: string, upgraded = 'an upgraded node'): Advice | null {
  return nodesToUpgrade(state).includes(node) ? advice`to upgrade ${node}, ${upgradeStep(upgraded)}` : null;
}

interface Unfinished {
  readonly node: string;
  /** The online nodes that wait, and those for which they wait. */
  readonly upgraded: readonly string[];
  readonly older: readonly string[];
  /** The guests whose newest backup a waiting node should have copied. */
  readonly uncopied: readonly string[];
}

/** Only the first of the waiting nodes sends it. */
export function unfinishedUpgradeAlert({ node, upgraded, older, uncopied }: Unfinished): Alert {
  const copies =
    uncopied.length === 0 ? '' : `. No copy was found of the newest backup of ${listed(uncopied, LIST_MAX)}`;
  return {
    key: 'upgrade',
    container: null,
    text: `An older ProxWarden on ${listed(older)} protects the guests. The new one on ${listed(upgraded)} waits, and neither creates nor copies backups${copies}`,
    next: upgradeStep(node),
    parts: [...uncopied],
    delayMs: upgraded[0] === node ? HOUR_MS : Infinity,
    reminderMs: DAY_MS,
  };
}

export function outdatedNodeAlert({ node, other }: TwoNodes, why: string): Alert {
  return {
    key: 'sight',
    container: null,
    about: { kind: 'upgrade-outdated', name: node },
    text: `${why}. ProxWarden only monitors on ${node}, so that the older release on ${other} can still read the state`,
    next: advice`power on ${other}. If it has failed permanently, run ${onNode(node, proxwarden('reconcile', [], { 'end-hold': true }))}`,
    parts: ['outdated'],
  };
}
