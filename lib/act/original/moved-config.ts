/** Returns the moved config of an old copy to its node. A failback needs it there, to archive its disks and take its vmid. */

import { returnConfigStep, strandedText } from '../../decide/copies/stranded.ts';
import { configPath, guestLabel } from '../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { strandedAt, strandedCopy } from '../../model/cluster/stranded.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { StepNote } from '../../model/step-note.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { onNode } from '../../model/steps/steps.ts';
import { advice } from '../../util/advice.ts';
import { moveConfigFile } from '../copy/config-aside.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import { reconcileAction, TIDYING } from '../operation/reconcile-operation.ts';
import type { OperationContext } from '../operation/steps.ts';
import type { ReconcileFinding } from './finding.ts';

/** Only root can move a config. Null: the copy's config was not moved, or its node is still down. */
export function movedConfigFinding(
  { inventory }: Pick<ActContext, 'inventory'>,
  guest: ProtectedGuest,
  old: Copy,
  { clusters }: Observation,
): ReconcileFinding | null {
  const view = clusters[old.cluster];
  const entry = strandedAt(view, old);
  if (view === undefined || entry?.movedTo == null || !apiResponds(view, old.node)) return null;
  const { node } = entry.movedTo;
  const text = `${old.node} is back online, but ${strandedText(entry)}`;
  if (inventory.clusters[old.cluster]?.shell == null)
    return {
      container: guest.name,
      text,
      next: advice`run ${onNode(node, returnConfigStep(view, old, node))}, then ${proxwarden('failback', guest.name)}`,
      act: null,
      isHarmless: true,
      // The alert about the outage may still be open, and must not pass for this one.
      part: `moved config ${old.vmid}`,
    };
  return {
    container: guest.name,
    text: `${text}; planned action: move it back`,
    act: reconcileAction(
      guest,
      `move the config of ${guestLabel(old)} back to ${old.node}`,
      [{ name: 'return config', run: (c) => returnConfig(c, old) }],
      TIDYING,
    ),
  };
}

/** Reads the facts again, since the copy could start beside its disks. Idempotent. */
async function returnConfig(context: OperationContext, old: Copy): Promise<StepNote> {
  const seen = await observeGuestFresh(context, context.guest, { backups: false, services: false });
  const movedTo = strandedCopy(seen, old)?.movedTo;
  if (movedTo?.onboot !== false)
    return { note: `${guestLabel(old)} is not known to stay stopped on another node`, result: 'skipped' };
  return moveConfigFile(context, old, { from: configPath(movedTo.node, old), to: configPath(old.node, old) });
}
