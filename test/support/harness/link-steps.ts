/** The steps that cause and end one-way and partial network faults of stand-alone nodes. */

import assert from 'node:assert/strict';
import { OF_NODE, OUTSIDE, type Destination } from './links.ts';
import type { Stage } from './stage.ts';

export const LINK_SENTENCES: readonly {
  readonly pattern: RegExp;
  readonly act: (stage: Stage, ...groups: string[]) => void;
  readonly shown: boolean;
}[] = [
  {
    pattern: new RegExp(`^(\\S+) (loses|regains) (all|${OF_NODE.join('|')}) of (\\S+)$`),
    act(stage, from = '', how, part, node = '') {
      for (const what of OF_NODE)
        if (part === 'all' || part === what) set(stage, from, { what, node }, how === 'loses');
    },
    shown: true,
  },
  {
    pattern: new RegExp(`^(\\S+) (loses|regains) (${OUTSIDE.join('|')})$`),
    act(stage, from = '', how, part) {
      for (const what of OUTSIDE) if (part === what) set(stage, from, { what }, how === 'loses');
    },
    shown: true,
  },
  {
    pattern: /^links well$/,
    act(stage) {
      for (const { from, to } of stage.network.links?.lost ?? []) set(stage, from, to, false);
    },
    shown: true,
  },
];

function set({ network, labs }: Stage, from: string, to: Destination, isLost: boolean): void {
  assert.ok(network.links, 'this step needs stand-alone nodes with `onNodes: true`');
  const lab = labs.of(from);
  network.links.set(from, to, isLost);
  if (to.what !== 'storage') return;
  for (const { id, server = '' } of lab.spec.storages)
    if (network.nodes.get(server) === to.node) lab[isLost ? 'unmount' : 'mount'](id, from);
}
