/**
 * Opens the journals of drills, standbys and rehearsals. They are in separate directories next to the failover
 * journals.
 */

import { createEstimator, type DurationEstimator } from '../../decide/times/estimates.ts';
import type { Operation } from '../../model/operation.ts';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { openOperations, type OperationStore } from '../../state/operations.ts';
import { FailedError } from '../../util/errors.ts';
import type { ActContext } from './context.ts';

type JournalContext = Pick<ActContext, 'state' | 'runtime'>;

export function drillJournals(context: JournalContext): OperationStore {
  return openJournals(context, 'drills');
}

export function standbyJournals(context: JournalContext): OperationStore {
  return openJournals(context, 'standbys');
}

/** Estimates durations from all journals of failovers, drills and standbys. Throws StateError. */
export function estimatorFromJournals({
  operations,
  runtime,
}: Pick<ActContext, 'operations' | 'runtime'>): DurationEstimator {
  const stores =
    storesForEstimates.get(operations) ??
    (['operations', 'drills', 'standbys'] as const).map((folder) =>
      openJournals({ state: { dir: operations.stateDir }, runtime }, folder),
    );
  storesForEstimates.set(operations, stores);
  return createEstimator(stores.flatMap((store) => store.list().operations));
}

/** By a session's store. A store reads each ended journal only once. */
const storesForEstimates = new WeakMap<OperationStore, readonly OperationStore[]>();

function openJournals(
  { state, runtime }: Pick<JournalContext, 'runtime'> & { readonly state: { readonly dir: string } },
  folder: 'operations' | 'drills' | 'standbys' | 'rehearsals',
): OperationStore {
  return openOperations(state.dir, { clock: runtime.clock, ...runtime.runner, folder });
}

/** The journals of rehearsals. Unlike failovers, rehearsals are never resumed by a run. */
export function rehearsalJournals(context: JournalContext): OperationStore {
  return openJournals(context, 'rehearsals');
}

/** All running operations: failovers, drills, standbys and rehearsals. */
export function allRunningOperations(
  context: Pick<ActContext, 'state' | 'runtime' | 'operations'>,
): readonly Operation[] {
  return [
    context.operations,
    drillJournals(context),
    standbyJournals(context),
    rehearsalJournals(context),
  ].flatMap((store) => store.running());
}

/** A rehearsal's data, including everything that must be reverted. Every rehearsal journal has it. */
export function rehearsalDataOf({ id, kind, data }: Operation): Rehearsal {
  if (kind !== 'rehearsal' || data.rehearsal === undefined)
    throw new FailedError(`the journal of ${id} is not a rehearsal journal`);
  return data.rehearsal;
}
