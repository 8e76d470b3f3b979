/** With `same-vmid`, a move leaves disks without a config. Only a listing of the storages finds them. */

import { gateCause, stopAt, stoppingGate } from '../../decide/gate.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Decision } from '../../model/decision.ts';
import type { State } from '../../model/state/state.ts';
import { onNode, shellStep } from '../../model/steps/steps.ts';
import { readOldDisks } from '../../observe/cluster/old-disks.ts';
import { advice, joinAdvice } from '../../util/advice.ts';
import { orUnknown } from '../../util/errors.ts';
import { shellWord } from '../../util/text.ts';
import { formatSize } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';

/** Adds those disks to a refusal for space. If they cannot be listed, it says how to list them. */
export async function withOldDisks(
  context: ActContext,
  decision: Decision,
  seen: { readonly observation: Observation; readonly state: State },
): Promise<Decision> {
  const [guest, gate] = [context.inventory.guests[decision.container], stoppingGate(decision)];
  const full = gateCause(gate, 'lacks-space')?.nodes ?? [];
  if (gate === undefined || full.length === 0 || guest?.failover.identity !== 'same-vmid') return decision;
  const inventory = { ...context.inventory, guests: { [guest.name]: guest } };
  // A failed read only costs this advice.
  const { disks = [], problems = [] } =
    (await orUnknown(readOldDisks({ ...context, ...seen, inventory }), context.signal)) ?? {};
  const steps = disks
    .filter(({ volume }) => full.includes(`${guest.cluster}/${volume.node}`))
    .map(
      ({ volume: { volid, node, size } }) =>
        advice`${volid} (${formatSize(size)}) is left from an earlier copy; if you do not need its data, run ${onNode(node, shellStep(`pvesm free ${shellWord(volid)}`, 'lose-data'))}`,
    );
  const advised = {
    ...gate,
    flip:
      steps.length > 0
        ? advice`${joinAdvice(steps, '; ')}. Otherwise ${gate.flip}`
        : joinAdvice([gate.flip, ...problems], '; '),
  };
  const gates = decision.gates.map((other) => (other === gate ? advised : other));
  return stopAt(decision, 'blocked', advised, gates);
}
