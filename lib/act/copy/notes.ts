/** Marks a copy: with its tags, and its notes with the lineage line. */
import { volidInCluster } from '../../decide/copies/clusters-and-vmids.ts';
import { copyKey } from '../../decide/copies/names.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { composeDescription, RETIRED_TAG, PROXWARDEN_TAG, type Lineage } from '../../model/copies/lineage.ts';
import type { OperationContext } from '../operation/steps.ts';
import type { AttemptCopy } from './restore-once.ts';

/** The tags that a copy keeps from its original, and ours. */
export function copyTags(previous: readonly string[]): string[] {
  return [...new Set([...previous.filter((t) => t !== RETIRED_TAG), PROXWARDEN_TAG])];
}

interface LineageMark {
  readonly phase: Lineage['phase'];
  /** The copy is given up, and waits (reusable.ts). */
  readonly kept?: boolean;
}

/** The lineage line of this copy, for its own place. */
function lineageOf(
  { op, runtime, guest }: OperationContext,
  copy: AttemptCopy,
  action: FailoverAction,
  { phase, kept = false }: LineageMark,
): Lineage {
  return {
    container: op.container,
    cluster: copy.cluster,
    node: copy.node,
    vmid: copy.vmid,
    epoch: copy.epoch,
    supersedes: copyKey(action.from, copy.cluster),
    operation: op.id,
    source: op.data.volid === null ? '' : volidInCluster(guest, copy.cluster, op.data.volid),
    phase,
    at: Math.round(runtime.clock.now()),
    ...(op.data.whole !== undefined && op.data.whole === op.data.volid ? { whole: 'yes' as const } : {}),
    ...(phase === 'live' && action.stopped === 'by-hand' ? { stopped: 'by-hand' as const } : {}),
    ...(kept ? { kept: 'yes' as const } : {}),
  };
}

/** The notes of this copy: a sentence for people and a line for machines, above the earlier text. */
export function copyNotes(
  context: OperationContext,
  copy: AttemptCopy,
  action: FailoverAction,
  { previous, ...mark }: LineageMark & { readonly previous: string },
): string {
  const { guest, op } = context;
  const source = op.data.volid === null ? '?' : volidInCluster(guest, copy.cluster, op.data.volid);
  return composeDescription({
    sentence: `copy of ${op.container} (was ${copyKey(action.from, copy.cluster)}), restored by ${op.id} from ${source}.${mark.kept === true ? ` It is deleted when ${op.container} answers again.` : ''}`,
    line: lineageOf(context, copy, action, mark),
    previous,
  });
}
