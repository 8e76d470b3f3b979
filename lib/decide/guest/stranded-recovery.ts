/** The gates for a guest whose current copy is stranded (copies/stranded.ts). Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import { strandedAt } from '../../model/cluster/stranded.ts';
import type { Gate } from '../../model/decision.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { chained, guestStep, onNode, toRun } from '../../model/steps/steps.ts';
import { advice } from '../../util/advice.ts';
import { returnConfigStep, strandedText } from '../copies/stranded.ts';
import type { GuestCase } from '../decision-input.ts';
import { fail } from '../gate.ts';

/**
 * The gate once the copy's node is back. A moved config belongs with its disks, which are newer than any backup. Without
 * a config, only a requested restore helps. Null: the usual rules apply.
 */
export function returnedNodeGate({
  guest,
  observation,
  copies: { current },
  request,
}: GuestCase): Gate | null {
  const view = observation.clusters[current?.cluster ?? ''];
  const entry = strandedAt(view, current);
  if (view === undefined || entry === undefined || !apiResponds(view, entry.copy.node)) return null;
  const { copy, movedTo } = entry;
  const evidence = `${copy.node} is back online, but ${strandedText(entry)}`;
  if (movedTo?.onboot === null)
    return fail(
      'lineage',
      `${copy.node} is back online, but ${movedTo.node} has the config of ${guestLabel(copy)}, and its tasks are unread or running`,
      `check the task logs of ${copy.node} and ${movedTo.node}`,
    );
  if (movedTo !== null) {
    const steps = chained([returnConfigStep(view, copy, movedTo.node), guestStep(copy, 'start')]);
    return fail('lineage', evidence, advice`${toRun(onNode(copy.node, steps))}, which loses nothing`);
  }
  if (request?.mode === 'by-hand') return null;
  return fail(
    'lineage',
    evidence,
    advice`if ${copy.node} still has the disks of ${guestLabel(copy)}, put its config back, which loses nothing; otherwise run ${proxwarden('failover', guest.name)} to restore the newest backup`,
  );
}
