/** The gates for a guest whose current copy is stranded (copies/stranded.ts). Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { strandedAt } from '../../model/cluster/stranded.ts';
import type { Copy, Gate } from '../../model/decision.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { chained, guestStep, onNode, toRun } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { isSameVmid } from '../copies/clusters-and-vmids.ts';
import { returnConfigStep, strandedText } from '../copies/stranded.ts';
import type { GuestCase } from '../decision-input.ts';
import { fail } from '../gate.ts';
import { ensureOffStep } from '../remedies/failed-node.ts';

/**
 * The gate once the copy's node is back. A moved config belongs with its disks, which are newer than any backup. Without
 * a config, only a requested restore helps. Null: the usual rules apply.
 */
export function returnedNodeGate(guestCase: GuestCase): Gate | null {
  const {
    guest,
    observation,
    copies: { current },
    request,
  } = guestCase;
  const view = observation.clusters[current?.cluster ?? ''];
  const entry = strandedAt(view, current);
  if (view === undefined) return null;
  if (entry === undefined) return request?.mode === 'by-hand' ? null : silentHolderGate(guestCase, view);
  if (!apiResponds(view, entry.copy.node)) return null;
  const { copy, movedTo } = entry;
  const evidence = `${copy.node} is back online, but ${strandedText(entry)}`;
  if (movedTo?.onboot === null)
    return fail(
      'lineage',
      `${copy.node} is back online, but ${movedTo.node} has the config of ${guestLabel(copy)}, and its tasks are unread or running`,
      `check the task logs of ${copy.node} and ${movedTo.node}`,
    );
  if (movedTo !== null) {
    return fail('lineage', evidence, reunionAdvice(view, copy, movedTo.node));
  }
  if (request?.mode === 'by-hand') return null;
  return fail(
    'lineage',
    evidence,
    advice`if ${copy.node} still has the disks of ${guestLabel(copy)}, put its config back, which loses nothing; otherwise run ${proxwarden('failover', guest.name)} to restore the newest backup`,
  );
}

/** The node with the moved config has failed too, before any poll has seen it run the guest. The disks may be intact. */
function silentHolderGate({ record, copies: { current } }: GuestCase, view: ClusterView): Gate | null {
  if (current === null || apiResponds(view, current.node) || record.identity?.sharedStorages !== undefined)
    return null;
  const { copy } =
    record.seenOffline?.find((seen) => isSameVmid(seen.copy, current) && seen.copy.epoch === current.epoch) ??
    {};
  if (copy === undefined || !apiResponds(view, copy.node)) return null;
  return fail(
    'lineage',
    `${copy.node} is back online, but ${strandedText({ copy, movedTo: { node: current.node, onboot: null } })}, and ${current.node} does not respond`,
    advice`${ensureOffStep(current.node)}; if it has not run the guest, ${reunionAdvice(view, copy, current.node)}`,
  );
}

function reunionAdvice(view: ClusterView, copy: Copy, holder: string): Advice {
  const steps = chained([returnConfigStep(view, copy, holder), guestStep(copy, 'start')]);
  return advice`${toRun(onNode(copy.node, steps))}, which loses nothing`;
}
