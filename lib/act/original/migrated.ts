/**
 * Records the new node of a migrated copy in its lineage line. From then on, its old node may fail or be switched off.
 */

import { whyLeftAlone, type Subject } from '../../decide/copies/identity.ts';
import { migratedCopies, migrationText, type MigratedCopy } from '../../decide/copies/migrated.ts';
import { copyName } from '../../decide/copies/names.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { guestsAt } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { formatLineage, parseLineage, withLineage } from '../../model/copies/lineage.ts';
import type { StepNote } from '../../model/step-note.ts';
import { FailedError } from '../../util/errors.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import { setConfig } from '../operation/read-back.ts';
import { reconcileAction, TIDYING } from '../operation/reconcile-operation.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import type { ReconcileFinding } from './finding.ts';

/**
 * The notes of a locked guest can't be written, so it waits for a later run. A backup that the owner has restored on a
 * deleted copy's vmid has that copy's line too, and is left alone.
 */
export function migrationFindings(
  subject: Subject & { readonly observation: Observation },
): ReconcileFinding[] {
  const { guest, observation } = subject;
  const isLocked = ({ cluster, vmid }: MigratedCopy): boolean => {
    const view = observation.clusters[cluster];
    return view === undefined || guestsAt(view, vmid).some(({ lock }) => lock !== null);
  };
  return migratedCopies(guest, observation)
    .filter((moved) => moved.problem === null && !isLocked(moved))
    .filter((moved) => whyLeftAlone(subject, { ...moved, node: moved.to }) === null)
    .map((moved) => {
      const key = copyName({ ...moved, node: moved.to }, guest.cluster);
      return {
        container: guest.name,
        text: `${migrationText(moved)}; planned action: update its lineage`,
        act: reconcileAction(
          guest,
          `update the lineage of ${key}, which was migrated from ${moved.from}`,
          [{ name: 'bring its line up to date', run: (c) => recordMigration(c, moved) }],
          TIDYING,
        ),
      };
    });
}

/** Reads the facts again before it writes. */
async function recordMigration(context: OperationContext, moved: MigratedCopy): Promise<StepNote> {
  const { guest, signal } = context;
  const { cluster, to: node, vmid } = moved;
  const now = migratedCopies(guest, await observeGuestFresh(context, guest)).find(
    (copy) => copy.cluster === cluster && copy.vmid === vmid,
  );
  if (now === undefined)
    return { note: `the lineage of ${guestLabel(moved)} is up to date`, result: 'skipped' };
  if (now.problem !== null) throw new FailedError(now.problem);
  const api = await quorateApi(context, cluster);
  const { description } = await api.guestDetail(now.to, vmid, { signal });
  const line = parseLineage(description);
  if (line === null || formatLineage(line) !== formatLineage(now.line) || now.to !== node)
    throw new FailedError(`${guestLabel(moved)} has changed since it was read on ${node}`);
  await setConfig(context, api, { node, vmid }, { description: withLineage(description, { ...line, node }) });
  return `the lineage of ${guestLabel(moved)} now names ${node}`;
}
