/** Finds the test copies that failbacks could not delete, for example because their node lost power. */

import { testRecord } from '../../../act/copy/original-facts.ts';
import { ownRestoreStatus } from '../../../act/copy/restore/interrupted-restore.ts';
import { readCopy } from '../../../act/copy/restore/restore-once.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { createOperation } from '../../../act/operation/create.ts';
import { guestFromJournal } from '../../../act/operation/journal-guest.ts';
import { drillJournals } from '../../../act/operation/journals.ts';
import { quorateApi } from '../../../act/operation/steps.ts';
import { storedKind } from '../../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import { isDrillOf, isDrillVmid } from '../../../model/copies/drill.ts';
import { roleInView } from '../../../model/copies/guest-role.ts';
import type { Copy } from '../../../model/decision.ts';
import type { Operation, StepRecord } from '../../../model/operation.ts';
import { messageOf, rethrowUnlessExpected } from '../../../util/errors.ts';

/**
 * Writes a test's journal for each such copy, once, so that it is removed like that of any interrupted test. A copy
 * that cannot be read now is left to the next run.
 */
export async function adoptFailbackTests(context: ActContext, { clusters }: Observation): Promise<void> {
  const candidates = Object.values(clusters).flatMap((view) =>
    view.guests
      .filter((guest) => isDrillVmid(guest.vmid) && ['test', 'unknown'].includes(roleInView(view, guest)))
      .filter(({ node }) => view.quorate && apiResponds(view, node))
      .map(({ node, vmid, type }) => ({ cluster: view.cluster, node, vmid, ...storedKind({ type }) })),
  );
  if (candidates.length === 0) return;
  const adopted = new Set(
    drillJournals(context)
      .list()
      .operations.map(({ id }) => id),
  );
  for (const op of context.operations.list().operations) {
    const test = op.status === 'running' || adopted.has(op.id) ? undefined : testRecord(op);
    const copy = candidates.find(({ node, vmid }) => node === test?.task?.node && vmid === test.task.vmid);
    if (test === undefined || copy === undefined) continue;
    try {
      await adopt(context, op, test, copy);
    } catch (error) {
      rethrowUnlessExpected(error, context.signal);
      const text = `the test copy of ${op.id}: ${messageOf(error)}`;
      context.reporter.report({ kind: 'note', level: 'debug', container: op.container, text });
    }
  }
}

async function adopt(
  context: ActContext,
  failback: Operation,
  test: StepRecord,
  copy: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>,
): Promise<void> {
  const own = { ...context, op: failback, guest: guestFromJournal(failback) };
  const { cluster, node, vmid } = copy;
  const detail = await readCopy(own, await quorateApi(own, cluster), copy);
  if (detail === null) return;
  // A later test may have taken the same vmid.
  if (!isDrillOf(detail.description, failback.id) && (await ownRestoreStatus(own, copy, detail)) === null)
    return;
  createOperation({ ...context, operations: drillJournals(context) }, own.guest, {
    kind: 'drill',
    reason: 'test restore of an interrupted failback',
    action: null,
    data: { target: { cluster, node }, vmid, ...storedKind(copy) },
    lost: { id: failback.id, steps: [{ ...test, name: 'restore' }] },
  });
}
