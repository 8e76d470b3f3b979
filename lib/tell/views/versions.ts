/** Names the nodes that an upgrade has not reached yet. */

import type { State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { onNode } from '../../model/steps/steps.ts';
import { installedNodes, releaseOn } from '../../state/installed-nodes.ts';
import { textOf } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';

/** The only release that does not record its version. */
const UNRECORDED = '0.1.0';

export function versionWarnings(state: Pick<State, 'runners' | 'releases'>): string[] {
  const [newest, ...others] = installedNodes(state)
    .map((node) => ({ node, version: releaseOn(state, node)?.version ?? UNRECORDED }))
    .toSorted((a, b) => b.version.localeCompare(a.version, 'en', { numeric: true }));
  const older = others.filter(({ version }) => version !== newest?.version);
  if (newest === undefined || older.length === 0) return [];
  const names = listed(older.map(({ node, version }) => `${node} (${version})`));
  return [
    `ProxWarden is older on ${names} than on ${newest.node} (${newest.version}); to upgrade, run ${textOf(onNode(newest.node, proxwarden('install', [], { 'all-nodes': true })))}`,
  ];
}
