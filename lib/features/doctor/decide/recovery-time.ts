/** Estimates how long after its node's death a container is back, from times that were measured here. Pure. */
import type { ProtectedGuest, Inventory } from '../../../model/inventory/inventory.ts';
import { hasOnlyStatusCheck } from '../../../model/inventory/status-only-check.ts';
import { measuredIntervalMs } from '../../../decide/health/poll-rate.ts';
import { createEstimator } from '../../../decide/times/estimates.ts';
import { estimateRecoveryTimes, type QueuedFailover } from './queue.ts';
import type { Consequence } from './consequences.ts';
import type { DoctorFacts } from './facts.ts';
import { addTo } from '../../../util/lists.ts';

export interface RecoveryTime {
  /** Milliseconds since the death; if the failover waits for a person, since their word. */
  readonly ms: number;
  /** false: nobody has ever seen an answer, but the container is up by then. */
  readonly answers: boolean;
}

/** Adds the times to consequences of a node's death. All containers of a node are counted together, since they wait for each other. */
export function withRecoveryTimes(
  inventory: Inventory,
  facts: DoctorFacts,
  found: readonly Consequence[],
): readonly Consequence[] {
  const times = createEstimator(facts.journals ?? []);
  const sizes = new Map(facts.observation.backups.map(({ volid, size }) => [volid, size]));
  // As long as all is well, the services are asked between the runs, and a run starts as soon as one is silent.
  const pollIntervalMs = facts.state.everyMs ?? measuredIntervalMs(facts.state.recentRuns) ?? 0;
  const turns = new Map<string, QueuedFailover[]>();
  const estimates = new Map<Consequence, QueuedFailover['way']>();
  // A failover that waits for a person begins when they give their word.
  const keyOf = ({ cluster, node, outcome }: Consequence): string => `${cluster}/${node} ${outcome}`;
  const priorityOf = ({ container }: Consequence): number => inventory.guests[container]?.priority ?? 0;
  for (const consequence of found.toSorted((a, b) => priorityOf(a) - priorityOf(b))) {
    const guest = inventory.guests[consequence.container];
    if (consequence.event !== 'node-dies' || consequence.action === null || guest === undefined) continue;
    const { target, from, takes, volid } = consequence.action;
    const estimate = times.wayBack(
      consequence.action,
      sizes.get(volid ?? '') ?? null,
      hasOnlyStatusCheck(guest),
    );
    if (estimate === null) continue;
    estimates.set(consequence, estimate);
    const manual = consequence.outcome === 'by-hand';
    const everyMs = Math.max(guest.intervalMs, pollIntervalMs);
    addTo(turns, keyOf(consequence), {
      container: consequence.container,
      manual,
      alone: consequence.twoCopies,
      noticedMs: manual ? 0 : detectionMs(guest, everyMs),
      everyMs,
      target: `${target.cluster}/${target.node}`,
      storage: `${from.cluster}/${takes?.backups ?? ''}`,
      way: estimate,
    });
  }
  const recoveryTimes = new Map(
    [...turns].map(([key, those]) => [key, estimateRecoveryTimes(those, inventory.limits)]),
  );
  return found.map((consequence) => {
    const ms = recoveryTimes.get(keyOf(consequence))?.get(consequence.container);
    const estimate = estimates.get(consequence);
    // The queue does not know that this guest waits for others, so their time is added.
    const waitMs = Math.max(
      0,
      ...(consequence.after ?? []).flatMap((name) =>
        [...recoveryTimes.values()].flatMap((all) => all.get(name) ?? []),
      ),
    );
    return ms === undefined || estimate === undefined
      ? consequence
      : { ...consequence, back: { ms: waitMs + ms, answers: estimate.answers } };
  });
}

/** When the death is noticed: the first look after it comes within one interval, and then the node has its time to come back. */
function detectionMs({ failureThreshold, nodeGraceMs }: ProtectedGuest, everyMs: number): number {
  return Math.max(failureThreshold * everyMs, everyMs + nodeGraceMs);
}
