/** Gives a node with a new name the place of the removed one in the inventory. */

import type { FileEdit } from '../../../../../cli/edit-inventory.ts';
import { homeOf } from '../../../../../decide/copies/home.ts';
import type { Succession } from '../../../../../decide/nodes/replaced.ts';
import { watchdogNodes } from '../../../../../decide/nodes/watchdog.ts';
import { replacements, valueIn } from '../../../../../inventory/edit.ts';
import { unregisterNode } from '../../../../../state/installed-nodes.ts';
import { readRegularText } from '../../../../../util/read-file.ts';
import { listed } from '../../../../../util/text.ts';
import type { Change } from '../plan.ts';
import type { Survey } from './survey.ts';

export function newNameChanges(survey: Survey): Change[] {
  const { session, cluster, observation, guests, succession } = survey;
  if (succession === null) return [];
  const { old, node } = succession;
  const { file } = cluster;
  // The old node's plug may not power the new one, and would then prove nothing.
  const fence = [...(watchdogNodes(cluster).includes(old) ? ['ha-watchdog'] : []), 'manual'];
  const displaced = guests
    .filter(
      ({ guest, copies }) =>
        guest.cluster === cluster.name && homeOf(guest, copies, observation)?.node === old,
    )
    .map(({ guest }) => guest);
  const renamed: Change = {
    text: `replace ${old} with ${node} in the inventory, with ${listed(fence)} fencing`,
    newNode: node,
    edits: [
      { file, path: ['nodes', node], set: { fence } },
      { file, path: ['nodes', old], unset: true },
      ...session.inventory.files.flatMap((each) => referenceEdits(survey, each, succession)),
    ],
    apply: () => unregisterNode(session.state, old),
  };
  const homes: Change = {
    text: `make ${node} the home node of ${listed(
      displaced.map(({ name }) => name),
      Infinity,
    )}`,
    edits: displaced.map((guest) => ({ file: guest.file, path: ['guests', guest.name, 'home'], set: node })),
  };
  return displaced.length === 0 ? [renamed] : [renamed, homes];
}

/** The target nodes and the storages by node. In another cluster's file, a node has its cluster before it. */
function referenceEdits({ session, cluster }: Survey, file: string, { old, node }: Succession): FileEdit[] {
  const text = readRegularText(file);
  const entries = Object.values(session.inventory.guests).filter((guest) => guest.file === file);
  const names = new Map([[`${cluster.name}/${old}`, `${cluster.name}/${node}`]]);
  if (file === cluster.file || entries.some((guest) => guest.cluster === cluster.name)) names.set(old, node);
  const targets = replacements(text, (value) => names.get(value)).filter(
    ({ path }) => path.at(-2) === 'nodes' || path.at(-1) === 'home',
  );
  const storages = [['defaults'], ...entries.map(({ name }) => ['guests', name])].flatMap((entry) =>
    [...names].flatMap(([from, to]) => {
      const path = [...entry, 'failover', 'restoreStorageOn'];
      const set = valueIn(text, [...path, from]);
      return set === undefined
        ? []
        : [
            { path: [...path, to], set },
            { path: [...path, from], unset: true as const },
          ];
    }),
  );
  return [...targets, ...storages].map((edit) => ({ ...edit, file }));
}
