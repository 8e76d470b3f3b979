/** Remembers the targets on which a guest's failovers have failed, so that the next one tries them last. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { isRollbackOfFailure } from '../../model/phase.ts';
import { TRANSFER_STEP } from '../../model/state/copying.ts';
import type { GuestState } from '../../model/state/state.ts';
import { HOUR_MS } from '../../util/units.ts';

/** Longer than the longest pause between two attempts. */
const REMEMBERED_MS = 3 * HOUR_MS;

type Remembered = Pick<GuestState, 'failedTargets'>;

/** The list after a failover has ended. One that was only cancelled says nothing about its target. */
export function failedTargetsAfter(op: Operation, before: Remembered, now: number): Remembered {
  const { action, status, steps } = op;
  if (status === 'done') return { failedTargets: undefined };
  if (action === null || (status === 'cancelled' && !isRollbackOfFailure(op))) return {};
  const hasFailed = (attempt: number): boolean => {
    const suffix = attempt === 0 ? '' : ` #${attempt + 1}`;
    const names = [TRANSFER_STEP, 'restore', 'start', 'verify'].map((name) => name + suffix);
    return steps.some((step) => step.status === 'failed' && names.includes(step.name));
  };
  const nodes = new Set([action.target, ...action.alternatives].filter((_, n) => hasFailed(n)).map(nodeKey));
  if (nodes.size === 0) return {};
  const others = (before.failedTargets ?? []).filter(({ node }) => !nodes.has(node));
  return { failedTargets: [...others, ...[...nodes].map((node) => ({ node, at: now }))] };
}

/** When a failover has last failed on that target; 0: not recently. */
export function lastFailureOn({ failedTargets = [] }: Remembered, target: Target, now: number): number {
  const { at = 0 } = failedTargets.find(({ node }) => node === nodeKey(target)) ?? {};
  return Math.abs(now - at) < REMEMBERED_MS ? at : 0;
}
