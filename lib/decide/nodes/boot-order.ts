/**
 * Advises in which order to power on a cluster that has no quorum. A node that missed a failover must boot last: if it
 * is waiting when the others return, it gets quorum before their configs (model/cluster/boot-hold.ts). Pure.
 */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { State } from '../../model/state/state.ts';
import { advice, joinAdvice, type Advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { nodesThatMissedFailover } from '../copies/outdated-view.ts';
import { powerOffOutdated } from '../remedies/running-node.ts';
import { poweredNodes } from './unreachable-since.ts';

export interface BootOrder {
  readonly next: Advice;
  /** Nodes that missed a failover and have booted: powering on any other node starts their originals. */
  readonly waiting: readonly string[];
}

/**
 * Null: the order does not matter, since there is quorum, no node missed a failover, or a node with current configs is
 * up, which passes them to any node that joins it.
 */
export function bootOrder(
  state: Pick<State, 'clusters' | 'containers' | 'lastSeenOnline' | 'silent'>,
  view: ClusterView,
): BootOrder | null {
  const { cluster, via } = view;
  if (via !== null) return null;
  const nodes = (state.clusters[cluster]?.nodes ?? []).map(({ name }) => name);
  const missed = Object.entries(state.containers).flatMap(([guest, record]) =>
    record.current?.cluster === cluster
      ? nodesThatMissedFailover(record, state).map((node) => ({ guest, node }))
      : [],
  );
  const outdated = nodes.filter((node) => missed.some((entry) => entry.node === node));
  const others = nodes.filter((node) => !outdated.includes(node));
  const up = poweredNodes(state, view);
  const isUp = (node: string): boolean => up.includes(nodeKey({ cluster, node }));
  const waiting = outdated.filter(isUp);
  if (outdated.length === 0 || others.length === 0 || others.some(isUp)) return null;
  // A node that does not respond may be booting.
  const off = powerOffOutdated(cluster, waiting);
  const first = waiting.length === 0 ? `keep ${listed(outdated)} powered off` : advice`${off} first`;
  const guests = [...new Set(missed.map(({ guest }) => guest))];
  return {
    next: joinAdvice(
      [
        advice`${first}. Then power on ${listed(others)}, wait for the boot to finish, and power on ${listed(outdated)} last.`,
        `${listed(outdated)} missed the failover of ${listed(guests)}, and can start the ${guests.length === 1 ? 'original' : 'originals'} (split-brain).`,
        'With the boot hold and no QDevice, any order is safe',
      ],
      ' ',
    ),

    waiting,
  };
}
