/** Plans: the decisions of one run, with an id that stays the same as long as the actions are the same. Pure. */
import { createHash } from 'node:crypto';
import type { Inventory } from '../model/inventory/inventory.ts';
import type { Decision, Plan, FailoverRequest, StoredDecision } from '../model/decision.ts';

const LIFETIME_MS = 30 * 60_000;

/** The parts that identify a plan: guest, source, target and backup. Times and latencies are excluded. */
function planIdentity(decision: StoredDecision): unknown {
  const { container, kind, current, action } = decision;
  if (kind !== 'failover' && kind !== 'start' && kind !== 'restart') return null;
  return { container, kind, current, action: action === null ? null : { ...action, backupAt: null } };
}

/**
 * Creates the plan for these decisions. `requests`: the requests behind them; empty for automatic actions. The plan's
 * id is a hash of its actions, so a second run produces the same id.
 */
export function makePlan(
  inventory: Inventory,
  decisions: readonly Decision[],
  now: number,
  requests: readonly FailoverRequest[] = [],
): Plan {
  const [request, second] = requests;
  const asked = request === undefined ? {} : second === undefined ? { request } : { requests: [...requests] };
  const acts = decisions.map(planIdentity).filter((e) => e !== null);
  const id = createHash('sha256')
    .update(JSON.stringify({ inventory: inventory.digest, acts, ...asked }))
    .digest('hex')
    .slice(0, 12);
  return {
    version: 1,
    id,
    at: now,
    expiresAt: now + LIFETIME_MS,
    inventory: inventory.digest,
    decisions: [...decisions],
    ...asked,
  };
}

/** Whether a fresh decision does the same as the planned one. A node that has been fenced meanwhile needs no fence. */
export function isSameAction(fresh: StoredDecision, planned: StoredDecision): boolean {
  const fence = fresh.action?.fence ?? [];
  if (!fence.every((node) => planned.action?.fence.includes(node) ?? false)) return false;
  const strip = (decision: StoredDecision): string =>
    JSON.stringify(
      planIdentity(
        decision.action === null ? decision : { ...decision, action: { ...decision.action, fence: [] } },
      ),
    );
  return strip(fresh) === strip(planned);
}

export function planHasActions(plan: Plan): boolean {
  return plan.decisions.some((d) => planIdentity(d) !== null);
}
