/**
 * Stores the plans of `failover --dry-run` and `decide`, and executes them for `failover --plan ID`: exactly as
 * planned, or not at all.
 */
import { busyGuests } from '../../act/operation/running.ts';
import { decideRequest, decideRequests } from '../../act/run/request.ts';
import { decide } from '../../decide/decide.ts';
import { makePlan, planHasActions, isSameAction } from '../../decide/plan.ts';
import { BlockedError, InputError } from '../../util/errors.ts';
import type { Decision, Plan, FailoverRequest } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { observe } from '../../observe/observe.ts';
import { loadPlan, savePlan } from '../../state/plans.ts';
import { decisionText } from '../../tell/progress/format.ts';
import { requireGuest, type Session } from '../session.ts';

/** Stores a dry run's plan for `--plan ID`. Returns null if it has no actions. */
export function saveDryRunPlan(
  { inventory, state, runtime }: Session,
  decisions: readonly Decision[],
  requests: readonly FailoverRequest[],
): Plan | null {
  const now = runtime.clock.now();
  const plan = makePlan(inventory, decisions, now, requests);
  if (!planHasActions(plan)) return null;
  savePlan(state.local, plan, now);
  return plan;
}

/** The plan's decisions for these guests. Throws BlockedError unless a fresh poll leads to the same ones. */
export async function decisionsFromPlan(
  session: Session,
  id: string,
  guests: readonly ProtectedGuest[],
  flags: { readonly planned?: boolean | undefined },
): Promise<Decision[]> {
  const { inventory, state, runtime } = session;
  const plan = loadPlan(state.local, id, runtime.clock.now());
  const replanOptions = { hint: replanHint(plan) };
  if (flags.planned === true && !isPlannedMove(plan))
    throw new InputError(`plan ${id} is not a planned move and may lose data; nothing was done`, {
      hint: `to plan a move without data loss, run \`proxwarden failover ${guests.map(({ name }) => name).join(' ')} --planned --dry-run\``,
    });
  if (plan.inventory !== inventory.digest)
    throw new BlockedError(`plan ${id} is stale because the inventory has changed`, replanOptions);
  const planned = guests.map(({ name }) => {
    const found = plan.decisions.find((d) => d.container === name);
    if (found === undefined) throw new InputError(`plan ${id} does not include ${name}`);
    if (found.kind !== 'failover' && found.kind !== 'start' && found.kind !== 'restart')
      throw new BlockedError(`plan ${id} has no action for ${name}: ${found.why}`);
    return found;
  });
  const fresh = await decideAgain(session, plan);
  return planned.map((before) => {
    const now = fresh.find((d) => d.container === before.container);
    if (now === undefined || !isSameAction(now, before))
      throw new BlockedError(
        `plan ${id} is stale because the situation has changed (${now === undefined ? `${before.container} is no longer monitored` : decisionText(now, true)})`,
        replanOptions,
      );
    return now;
  });
}

function isPlannedMove({ request, requests = request === undefined ? [] : [request] }: Plan): boolean {
  return requests.length > 0 && requests.every(({ mode }) => mode === 'planned');
}

async function decideAgain(session: Session, { request, requests }: Plan): Promise<Decision[]> {
  const { inventory } = session;
  if (request !== undefined)
    return [await decideRequest(session, requireGuest(inventory, request.container), request)];
  if (requests === undefined) return decideNow(session);
  return decideRequests(
    session,
    requests.map((wanted) => [requireGuest(inventory, wanted.container), wanted]),
  );
}

/** The command that creates the plan again. */
function replanHint({ request, requests = request === undefined ? [] : [request] }: Plan): string {
  const names = requests.map(({ container }) => container).join(' ');
  return names === ''
    ? 'run `proxwarden check` and `proxwarden decide` again'
    : `run \`proxwarden failover ${names} --dry-run\` again, with the same flags`;
}

/** The automatic decisions that are due now, based on a fresh poll. */
async function decideNow(session: Session): Promise<Decision[]> {
  const { inventory, state, apis, runtime, signal } = session;
  const observation = await observe({ inventory, state: state.read(), apis, runtime, signal });
  const { busy, pendingCopies } = busyGuests(session);
  const now = runtime.clock.now();
  return decide({ inventory, observation, state: state.read(), now, busy, pendingCopies });
}
