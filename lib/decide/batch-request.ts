/** Decides on a person's request for several containers at once. Pure. */
import type { Decision, FailoverRequest } from '../model/decision.ts';
import type { ProtectedGuest, Target } from '../model/inventory/inventory.ts';
import type { Observation } from '../model/cluster/observation.ts';
import type { State } from '../model/state/state.ts';
import { decide, managedGuests } from './decide.ts';
import type { Assessment, DecideInput } from './decision-input.ts';
import { limitGate } from './limits.ts';
import { isNodeOnline } from '../model/cluster/node-online.ts';
import { plannedCopyOf } from './target/restore-slots.ts';
import { stopAt } from './gate.ts';

/**
 * Makes one decision for each request, by priority. Room that one takes on a node is gone for the next. The failovers
 * of one command have the same limits as those of one run. All from one dead node count as one, since a person
 * vouches for its death.
 */
export function decideBatch(
  input: Omit<DecideInput, 'request'>,
  requests: ReadonlyMap<string, FailoverRequest>,
): Decision[] {
  const { inventory, state } = input;
  const pendingCopies = [...input.pendingCopies];
  const decidedNow: string[] = [];
  return managedGuests(inventory).flatMap((guest) => {
    const request = requests.get(guest.name);
    if (request === undefined) return [];
    const [decision] = decide({
      ...input,
      // In a large fleet it would take too long to judge all others again for each container.
      inventory: { ...inventory, guests: { [guest.name]: guest } },
      neighbours: inventory.guests,
      pendingCopies,
      request,
    });
    if (decision?.action == null) return decision ?? [];
    const { from, sourceAlive } = decision.action;
    const node = sourceAlive ? null : `${from.cluster}/${from.node}`;
    // Failovers that ProxWarden began itself within the hour don't count: a person may want to go on with them.
    const counted = { ...state, failovers: [], failoversOff: [] };
    const gate = limitGate({ ...input, state: counted, decidedNow }, node);
    if (!gate.ok) return stopAt(decision, 'blocked', { ...gate, flip: singleFailoverAdvice(request) });
    decidedNow.push(node ?? guest.name);
    pendingCopies.push(plannedCopyOf(decision.action));
    return { ...decision, gates: [...decision.gates, gate], action: { ...decision.action, inTurn: true } };
  });
}

function singleFailoverAdvice({ container, mode, to }: FailoverRequest): string {
  const where = to === undefined ? '' : ` --to ${to.cluster}/${to.node}`;
  return `when those are done, \`proxwarden failover ${container}${mode === 'planned' ? ' --planned' : ''}${where}\``;
}

/**
 * The containers that are down on a node. On a living node only certain cases count, since trouble of the runner
 * itself must not stop a working container. Containers that somebody has stopped, or put in maintenance, stay as they
 * are.
 */
export function guestsDownOn(
  found: readonly Assessment[],
  { clusters }: Pick<Observation, 'clusters'>,
  { cluster, node }: Target,
  { containers, maintenance }: Pick<State, 'containers' | 'maintenance'>,
): ProtectedGuest[] {
  const view = clusters[cluster];
  const isOnline = view !== undefined && isNodeOnline(view, node);
  return found.flatMap(({ guest, verdict: { kind, until }, copies }) => {
    // A cluster without quorum doesn't show its guests.
    const current = copies.current ?? containers[guest.name]?.current;
    const isThere = current?.cluster === cluster && current.node === node;
    const isDown = kind === 'unhealthy' || (!isOnline && (kind === 'inconclusive' || until !== undefined));
    const isWanted = guest.mode === 'protect' && !Object.hasOwn(maintenance, guest.name);
    return isThere && isDown && isWanted ? [guest] : [];
  });
}
