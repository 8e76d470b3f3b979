/**
 * The way to recover a failed node's guest without loss, if all its disks are on shared storage: its config moves to
 * another node, as in Proxmox VE's manual. Pure.
 */

import { configPath } from '../../model/cluster/guest-kind.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import { chained, guestStep, onNode, shellStep } from '../../model/steps/steps.ts';
import { advice, listedAdvice, textOf } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { unplug } from './failed-node.ts';
import { lowerVotes } from './safeguards.ts';

/**
 * One sentence for those of `guests` that have this way; empty: none has. It begins with cutting the power, since two
 * guests could otherwise write to one disk. `survivor`: the remaining node of two, if it lacks quorum and is not outdated.
 */
export function losslessRecovery(
  { inventory, observation, state }: Pick<Situation, 'inventory' | 'observation' | 'state'>,
  failed: Target,
  guests: readonly string[],
  survivor = observation.clusters[failed.cluster]?.leftAlone?.node,
): string[] {
  const view = observation.clusters[failed.cluster];
  if (view === undefined || view.standalone) return [];
  const moves = guests.flatMap((name) => {
    const { current, identity } = state.containers[name] ?? {};
    const { sharedStorages: storages = [], vmid } = identity ?? {};
    if (current == null || nodeKey(current) !== nodeKey(failed) || current.vmid !== vmid) return [];
    const targets = (inventory.guests[name]?.nodes ?? []).filter(({ cluster }) => cluster === failed.cluster);
    const node = (survivor === undefined ? targets.map((each) => each.node) : [survivor]).find(
      (each) => each !== failed.node && canStart(view, each, storages),
    );
    if (storages.length === 0 || node === undefined) return [];
    const paths = [failed.node, node].map((each) => `/etc/pve/${configPath(each, current)}`);
    return {
      name,
      storages,
      step: onNode(
        node,
        chained([shellStep(`mv ${paths.join(' ')}`, 'second-copy'), guestStep(current, 'start')]),
      ),
    };
  });
  const first =
    survivor === undefined
      ? unplug({ observation }, failed)
      : lowerVotes({ ...view, quorate: false }, { node: survivor, other: failed.node });
  const names = listed(
    moves.map(({ name }) => name),
    Infinity,
  );
  const storages = listed([...new Set(moves.flatMap((move) => move.storages))]);
  const steps = advice`${first}, then run ${listedAdvice(moves.map(({ step }) => step))}`;
  return moves.length === 0 || steps === null
    ? []
    : [
        `the disks of ${names} are on ${storages}, so this loses nothing if you do it before the failover: ${textOf(steps)}`,
      ];
}

/** A node without quorum may report no storages. */
function canStart(view: ClusterView, node: string, storages: readonly string[]): boolean {
  const own = view.storages.filter((each) => each.node === node);
  if (!view.quorate && own.length === 0) return true;
  return (
    apiResponds(view, node) &&
    storages.every((id) => own.some(({ storage, active }) => storage === id && active))
  );
}
