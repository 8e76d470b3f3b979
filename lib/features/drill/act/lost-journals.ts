/** Finds test copies whose journal was lost with the state directory. */

import type { ActContext } from '../../../act/operation/context.ts';
import { createOperation } from '../../../act/operation/create.ts';
import { drillJournals } from '../../../act/operation/journals.ts';
import { storedKind, taskType } from '../../../model/cluster/guest-kind.ts';
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import { firstConnectedNet } from '../../../model/cluster/nets.ts';
import type { GuestView, Observation } from '../../../model/cluster/observation.ts';
import { readDrillNotes } from '../../../model/copies/drill.ts';
import { roleInView } from '../../../model/copies/guest-role.ts';
import { messageOf, rethrowUnlessExpected } from '../../../util/errors.ts';
import { DAY_MS } from '../../../util/units.ts';

/** No test takes this long. Until then, another host with a separate state may still be using the copy. */
const ABANDONED_AFTER_MS = DAY_MS;

/**
 * Writes a new journal for each abandoned copy, so that it is removed like that of any interrupted test. A copy that
 * cannot be read now is left to the next run.
 */
export async function adoptLostDrills(context: ActContext, { clusters }: Observation): Promise<void> {
  const copies = Object.values(clusters).flatMap((view) =>
    view.guests
      .filter((guest) => guest.lock === null && roleInView(view, guest) === 'test')
      .filter(({ node }) => view.quorate && view.nodes.find(({ name }) => name === node)?.apiAnswers === true)
      .map((guest) => ({ cluster: view.cluster, guest })),
  );
  if (copies.length === 0) return;
  const known = new Set(
    drillJournals(context)
      .list()
      .operations.map(({ id }) => id),
  );
  for (const { cluster, guest } of copies)
    try {
      await adopt(context, cluster, guest, known);
    } catch (error) {
      rethrowUnlessExpected(error, context.signal);
      const text = `the test copy ${guestLabel(guest)} on ${guest.node}: ${messageOf(error)}`;
      context.reporter.report({ kind: 'note', level: 'debug', container: null, text });
    }
}

async function adopt(
  context: ActContext,
  cluster: string,
  { node, vmid, type }: GuestView,
  known: ReadonlySet<string>,
): Promise<void> {
  const { apis, inventory, runtime, signal } = context;
  const now = runtime.clock.now();
  const api = apis.get(cluster);
  if (api === undefined) return;
  const { description, protection } = await api.guestDetail(node, vmid, { signal });
  const notes = readDrillNotes(description);
  const guest = notes === null ? undefined : inventory.guests[notes.container];
  if (notes === null || guest === undefined || known.has(notes.operation)) return;
  if (now - notes.plannedUntil < ABANDONED_AFTER_MS) return;
  // Somebody uses the copy.
  if (protection || firstConnectedNet(await api.nets(node, { vmid }, { signal })) !== null) return;
  const task = {
    node,
    type: taskType({ type }, 'restore'),
    vmid,
    ...(type === 'qemu' ? { guest: type } : {}),
    requestedAt: now,
    before: [],
    upid: null,
    exitstatus: null,
  };
  const note = 'the test copy exists, but its journal is lost';
  createOperation({ ...context, operations: drillJournals(context) }, guest, {
    kind: 'drill',
    reason: 'test restore whose journal is lost',
    action: null,
    data: { target: { cluster, node }, vmid, ...storedKind({ type }) },
    lost: {
      id: notes.operation,
      steps: [{ name: 'restore', status: 'done', startedAt: now, endedAt: now, note, task }],
    },
  });
}
