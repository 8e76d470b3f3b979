/** With `same-vmid`, a move leaves disks without a config. Only a listing of the storages finds them. */

import { stopAt, stoppingGate, withRemedy } from '../../decide/gate.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Decision } from '../../model/decision.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { State } from '../../model/state/state.ts';
import { readOldDisks } from '../../observe/cluster/old-disks.ts';
import { shellWord } from '../../util/text.ts';
import { formatSize } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';

/** Adds those disks to a refusal for space. If none can be listed, its advice names `reconcile --disks`. */
export async function withOldDisks(
  context: ActContext,
  decision: Decision,
  seen: { readonly observation: Observation; readonly state: State },
): Promise<Decision> {
  const [guest, gate] = [context.inventory.guests[decision.container], stoppingGate(decision)];
  const full = gate?.[INTERNAL]?.lacksSpace ?? [];
  if (gate === undefined || full.length === 0 || guest?.failover.identity !== 'same-vmid') return decision;
  const inventory = { ...context.inventory, guests: { [guest.name]: guest } };
  const { disks } = await readOldDisks({ ...context, ...seen, inventory });
  const steps = disks
    .filter(({ volume }) => full.includes(`${guest.cluster}/${volume.node}`))
    .map(
      ({ volume: { volid, node, size } }) =>
        `${volid} (${formatSize(size)}) is left from an earlier copy; if you do not need its data, run \`pvesm free ${shellWord(volid)}\` on ${node}`,
    );
  if (steps.length === 0) return decision;
  const advised = withRemedy(gate, `${steps.join('; ')}. Otherwise ${gate.flip}`);
  const gates = decision.gates.map((other) => (other === gate ? advised : other));
  return stopAt(decision, 'blocked', advised, gates);
}
