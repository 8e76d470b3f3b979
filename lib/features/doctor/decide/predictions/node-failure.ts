/**
 * Predicts the failure of a node together with everything on it. A dependency in a protected guest is available again
 * once that guest has recovered, so the guests that need it are then re-evaluated. Pure.
 */

import { isNodeOnline } from '../../../../model/cluster/node-online.ts';
import type { NodeView } from '../../../../model/cluster/observation.ts';
import { drillHistoryText } from '../../../../model/copies/drill-text.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import type { Inventory, Target } from '../../../../model/inventory/inventory.ts';
import { listed } from '../../../../util/text.ts';
import { lossAdvice, lossText } from '../dependencies/dependency-text.ts';
import { isRestartedByHa, lossesWhile, type Loss } from '../dependencies/locate.ts';
import type { DoctorFacts, Machine } from '../facts.ts';
import type { Consequence } from './consequence.ts';
import { currentCopies, type Simulation } from './simulate.ts';
import { simulateLosses } from './without-dependencies.ts';

const RANK = { blocked: 0, nothing: 0, 'by-hand': 1, automatic: 2 } as const;

/** The dependencies that fail with a node and that Proxmox VE's HA does not restart. Without quorum, HA can't. */
export function lossesWithNode(
  inventory: Inventory,
  facts: DoctorFacts,
  { cluster, node }: Target,
  hasRecovered: (machine: Machine) => boolean = () => false,
): Loss[] {
  const isOnNode = (machine: Machine): boolean => machine.cluster === cluster && machine.node === node;
  const all = lossesWhile(inventory, facts, (machine) => isOnNode(machine) && !hasRecovered(machine));
  return all.filter(({ kind, machine }) => kind === 'qdevice' || !isRestartedByHa(facts, machine));
}

/** `decideOn` returns the consequences for the node's guests, always in the same order. */
export function predictNodeFailure(
  inventory: Inventory,
  facts: DoctorFacts,
  place: Target,
  decideOn: (inventory: Inventory, supposed: Simulation) => Consequence[],
): Consequence[] {
  const predict = (lost: readonly Loss[]): Consequence[] => {
    const supposed = simulateLosses(inventory, facts, place, lost);
    return decideOn(supposed.inventory, supposed).map((consequence) =>
      withDrillResult(withMissingPeers(withUnsharedStorage(consequence, inventory, facts), facts), facts),
    );
  };
  let lost = lossesWithNode(inventory, facts, place);
  if (lost.length === 0) return predict([]);
  const intact = predict([]);
  let found = withCauses(predict(lost), intact, lost, predict);
  const copies = currentCopies(inventory, facts);
  const recovered: Consequence[] = [];
  const isIn = ({ guest }: Machine, { container }: Consequence): boolean =>
    guest !== null && copies.get(container)?.vmid === guest.vmid;
  for (;;) {
    const [next] = found
      .filter((each) => RANK[each.outcome] > 0 && lost.some(({ machine }) => isIn(machine, each)))
      .toSorted((a, b) => RANK[b.outcome] - RANK[a.outcome]);
    if (next === undefined) return found;
    recovered.push(next);
    lost = lossesWithNode(inventory, facts, place, (machine) =>
      recovered.some((each) => isIn(machine, each)),
    );
    const later = withCauses(predict(lost), intact, lost, predict);
    found = found.map((before, index) => {
      const after = afterRecoveryOf(recovered, later[index] ?? before, before);
      return RANK[after.outcome] > RANK[before.outcome] ? after : before;
    });
  }
}

/** Names the dependency for each guest that would do better if nothing but the node had failed. */
function withCauses(
  found: readonly Consequence[],
  intact: readonly Consequence[],
  lost: readonly Loss[],
  predict: (lost: readonly Loss[]) => Consequence[],
): Consequence[] {
  const isWorse = (all: readonly Consequence[], index: number): boolean =>
    RANK[all[index]?.outcome ?? 'automatic'] < RANK[intact[index]?.outcome ?? 'blocked'];
  if (!found.some((_, index) => isWorse(found, index))) return [...found];
  // Some losses matter only in combination, such as all endpoints, so each is tried with those before it.
  const steps = lost.map((loss, index) => ({ loss, result: predict(lost.slice(0, index + 1)) }));
  return found.map((consequence, index) => {
    const loss = steps.find(({ result }) => result[index]?.outcome === consequence.outcome)?.loss;
    return loss === undefined || !isWorse(found, index)
      ? consequence
      : { ...consequence, cause: { kind: 'dependency', text: lossText(loss), fix: lossAdvice(loss) } };
  });
}

/** A guest that waits for others also waits for the commands that they need. */
function afterRecoveryOf(
  recovered: readonly Consequence[],
  later: Consequence,
  before: Consequence,
): Consequence {
  const waiting = { ...later, after: recovered.map(({ container }) => container) };
  const commands = recovered.flatMap((each) => each.commands);
  if (commands.length === 0 || RANK[later.outcome] === 0) return waiting;
  return {
    ...waiting,
    outcome: 'by-hand',
    // `failover --node` has left this guest behind, since what it needs was still down.
    commands: [
      ...new Set([
        ...commands,
        ...later.commands.map((command) =>
          commands.includes(command) ? `proxwarden failover ${later.container}` : command,
        ),
      ]),
    ],
    needsConfirmation: [...recovered, later].some((each) => each.needsConfirmation),
    cause: before.cause,
  };
}

/** `decide` does not consider drills. A guest that failed its last drill would be restored, but would not work. */
function withDrillResult(consequence: Consequence, { drilled, at }: DoctorFacts): Consequence {
  const { container, action } = consequence;
  const history = drilled?.[container];
  if (history === undefined || history.last.failure === null || action === null) return consequence;
  const fix = `fix the cause, then run \`proxwarden drill ${container}\``;
  return {
    ...consequence,
    outcome: 'blocked',
    action: null,
    commands: [],
    needsConfirmation: false,
    cause: { kind: 'drill', text: drillHistoryText(history, at), fix },
  };
}

/** If no other node responds now, the gates would describe an unreachable cluster instead of what is missing. */
function withMissingPeers(consequence: Consequence, { observation }: DoctorFacts): Consequence {
  const { cluster, node, outcome, isDown, offline } = consequence;
  const view = observation.clusters[cluster];
  if (view === undefined || outcome !== 'blocked' || isDown) return consequence;
  const peers = view.nodes.filter(({ name }) => name !== node);
  const isMissing = ({ name, online, apiAnswers }: NodeView): boolean =>
    !online || (apiAnswers === false && !isNodeOnline(view, name));
  if (peers.length === 0 || !peers.every(isMissing)) return consequence;
  const names = listed(offline.length > 0 ? offline : peers.map(({ name }) => name));
  const [lack, fix] =
    offline.length > 0
      ? [`${names} ${offline.length > 1 ? 'are' : 'is'} still down`, `bring ${names} back online`]
      : [`the API of ${names} does not respond`, `check pveproxy and the storages on ${names}`];
  return {
    ...consequence,
    cause: { kind: 'quorum', text: `${lack}, so no node could take over from ${node}`, fix },
  };
}

/** The gate would advise another backup, which no other node could read either. */
function withUnsharedStorage(
  consequence: Consequence,
  { guests }: Inventory,
  facts: DoctorFacts,
): Consequence {
  const { container, cluster, stuck } = consequence;
  const guest = guests[container];
  if (guest === undefined || stuck?.gate !== 'backup') return consequence;
  const id = backupStoragesIn(guest, cluster).find(
    (each) =>
      facts.clusters[cluster]?.storages?.some(({ storage, shared }) => storage === each && shared) === true &&
      facts.observation.clusters[cluster]?.storages.some(
        ({ storage, shared }) => storage === each && !shared,
      ) === true,
  );
  if (id === undefined) return consequence;
  const text = `storage ${id} is marked as shared, but each node lists different files`;
  const fix = 'mount the same share there on every node, or back up to a NAS or Proxmox Backup Server';
  return { ...consequence, cause: { kind: 'dependency', text, fix } };
}
