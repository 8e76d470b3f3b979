/** Finds test copies whose journal is gone together with its state folder. */
import { kindOnly, taskType } from '../../model/guest-kind.ts';
import { ctOrVm } from '../../model/guest-kind.ts';
import { messageOf, rethrowUnlessExpected } from '../../errors.ts';
import { readDrillNotes } from '../../model/drill.ts';
import { connected } from '../../model/nets.ts';
import type { GuestView, Observation } from '../../model/observation.ts';
import { roleIn } from '../../model/role.ts';
import type { ActContext } from '../operation/context.ts';
import { newOperation } from '../operation/new.ts';
import { drillsOf } from '../operation/journals.ts';

/** No test takes this long. Until then another machine, with a state of its own, may still use the copy. */
const GONE_MS = 86_400_000;

/**
 * Writes a new journal for each copy that nobody can be testing any more, so that it is removed like any other that was cut
 * off. If a copy can't be read now, the next run reads it.
 */
export async function adoptLostDrills(context: ActContext, { clusters }: Observation): Promise<void> {
  const copies = Object.values(clusters).flatMap((view) =>
    view.guests
      .filter((guest) => guest.lock === null && roleIn(view, guest) === 'test')
      .filter(({ node }) => view.quorate && view.nodes.find(({ name }) => name === node)?.apiAnswers === true)
      .map((guest) => ({ cluster: view.cluster, guest })),
  );
  if (copies.length === 0) return;
  const known = new Set(
    drillsOf(context)
      .list()
      .operations.map(({ id }) => id),
  );
  for (const { cluster, guest } of copies)
    try {
      await adopt(context, cluster, guest, known);
    } catch (error) {
      rethrowUnlessExpected(error, context.signal);
      const text = `the test copy ${ctOrVm(guest)} on ${guest.node}: ${messageOf(error)}`;
      context.teller.tell({ kind: 'note', level: 'debug', container: null, text });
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
  const container = notes === null ? undefined : inventory.containers[notes.container];
  if (notes === null || container === undefined || known.has(notes.operation)) return;
  if (now - notes.plannedUntil < GONE_MS) return;
  // Somebody uses the copy.
  if (protection || connected(await api.nets(node, { vmid }, { signal })) !== null) return;
  const task = {
    node,
    type: taskType({ type }, 'restore'),
    vmid,
    requestedAt: now,
    before: [],
    upid: null,
    exitstatus: null,
  };
  const note = 'its journal is lost, and its copy is there';
  newOperation({ ...context, operations: drillsOf(context) }, container, {
    kind: 'drill',
    reason: 'a test whose journal is lost',
    action: null,
    data: { target: { cluster, node }, vmid, ...kindOnly({ type }) },
    lost: {
      id: notes.operation,
      steps: [{ name: 'restore', status: 'done', startedAt: now, endedAt: now, note, task }],
    },
  });
}
