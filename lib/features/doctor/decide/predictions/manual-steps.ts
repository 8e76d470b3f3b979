/** Finds the commands that unblock a failover, by trying them on a simulated observation. Pure. */

import { decide } from '../../../../decide/decide.ts';
import type { DecideInput } from '../../../../decide/decision-input.ts';
import { allows, gateCause } from '../../../../decide/gate.ts';
import { withConfirmation } from '../../../../decide/nodes/simulate-confirmation.ts';
import { failoverNodeStep, fenceOffStep, isPlugOn } from '../../../../decide/remedies/failed-node.ts';
import { nodeKey } from '../../../../model/cluster/node-key.ts';
import type { Decision, FailoverRequest, Gate } from '../../../../model/decision.ts';
import { ruleOf } from '../../../../model/gate-rules.ts';
import { INTERNAL } from '../../../../model/internal.ts';
import type { ProtectedGuest } from '../../../../model/inventory/inventory.ts';
import { commandOf } from '../../../../util/advice.ts';
import { shellWord } from '../../../../util/text.ts';
import { HOUR_MS } from '../../../../util/units.ts';
import type { DoctorFacts } from '../facts.ts';
import type { Consequence } from './consequence.ts';
import type { Simulation } from './simulate.ts';

export type ManualOutcome = Pick<
  Consequence,
  | 'outcome'
  | 'decision'
  | 'action'
  | 'twoCopies'
  | 'commands'
  | 'needsConfirmation'
  | 'stuck'
  | typeof INTERNAL
>;

/** The commands that let the failover proceed: confirming the node is off, a manual failover, accepting a loss. */
export function findManualSteps(
  { inventory, neighbours, pendingCopies }: Pick<DecideInput, 'inventory' | 'neighbours' | 'pendingCopies'>,
  facts: DoctorFacts,
  guest: ProtectedGuest,
  node: string,
  supposed: Simulation,
  first: Decision,
): ManualOutcome {
  const cluster = first.current?.cluster ?? guest.cluster;
  // Decide on one guest at a time, as an operator's commands do. Re-evaluating all other guests for each one would take
  // hours in a large fleet.
  const alone = { ...inventory, guests: { [guest.name]: guest } };
  let { observation } = supposed;
  let request: FailoverRequest | undefined;
  let confirmed = false;
  let acceptedLoss: Gate | undefined;
  let decision = first;
  // Each round satisfies one gate, and an operator can satisfy at most three.
  for (let round = 0; round < 4 && decision.kind !== 'failover'; round += 1) {
    const failedGate = decision.gates.find((g) => !g.ok);
    const backup = gateCause(failedGate, 'unaccepted-backup')?.backup;
    if (request === undefined && (failedGate === undefined || mayYieldToRequest(failedGate)))
      request = { container: guest.name, mode: 'by-hand' };
    else if (failedGate === undefined) break;
    else if (failedGate.confirms === nodeKey({ cluster, node }) && !confirmed) {
      confirmed = true;
      observation =
        withConfirmation({ inventory, observation, now: facts.at }, { cluster, node }) ?? observation;
    } else if (backup !== undefined && request?.backup === undefined) {
      acceptedLoss = failedGate;
      request = { container: guest.name, mode: 'by-hand', backup };
    } else break;
    const [next] = decide({
      isPrediction: true,
      inventory: alone,
      neighbours,
      observation,
      state: supposed.state,
      now: facts.at,
      busy: new Map(),
      pendingCopies,
      request,
    });
    if (next === undefined) break;
    decision = next;
  }
  const failedGate = decision.gates.find((g) => !g.ok) ?? null;
  const done = decision.kind === 'failover';
  const plugOff =
    confirmed && isPlugOn({ inventory, observation: supposed.observation }, { cluster, node })
      ? commandOf(fenceOffStep(inventory, { cluster, node }))
      : null;
  // Either command asks for the confirmation. Only one guest at a time can be given a backup.
  const failover = (wish: FailoverRequest): string =>
    wish.backup === undefined && decision.action?.sourceAlive === false
      ? commandOf(failoverNodeStep(inventory, { cluster, node }))
      : manualFailoverCommand(guest.name, wish);
  return {
    outcome: done ? 'by-hand' : 'blocked',
    decision: first,
    action: decision.action,
    twoCopies: reliesOnOfflineStatus(decision),
    commands:
      done && request !== undefined ? [...(plugOff === null ? [] : [plugOff]), failover(request)] : [],
    needsConfirmation: done && confirmed,
    stuck: done ? (first.gates.find((g) => !g.ok) ?? null) : failedGate,
    [INTERNAL]: { acceptedLoss },
  };
}

/** Whether to try a manual failover. That may go to the guest's home node sooner, and so find a `target`. */
function mayYieldToRequest(gate: Gate): boolean {
  if (gate.confirms !== undefined || gate.gate === 'target') return true;
  return allows('by-hand', [gate]) && ruleOf(gate).discouragesMove !== true;
}

function manualFailoverCommand(name: string, { backup }: FailoverRequest): string {
  const loss =
    backup === undefined
      ? ''
      : ` --backup ${shellWord(backup.volid)} --accept-data-loss ${Math.ceil(backup.acceptAgeMs / HOUR_MS)}h`;
  return `proxwarden failover ${name}${loss}`;
}

/** Whether the decision relies only on the other nodes reporting the failed node offline. */
export function reliesOnOfflineStatus(decision: Decision): boolean {
  return (
    decision.action !== null &&
    !decision.action.sourceAlive &&
    decision.action.fence.length === 0 &&
    decision.gates.some((g) => g.ok && g.level === 1)
  );
}
