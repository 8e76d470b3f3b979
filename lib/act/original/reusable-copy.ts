/**
 * Deletes a copy that was kept in case the original's node failed again (decide/copies/reusable.ts), once it is no
 * longer needed.
 */

import { copyName } from '../../decide/copies/names.ts';
import { whyNoLongerReusable } from '../../decide/copies/reusable.ts';
import type { Assessment } from '../../decide/decision-input.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { textOf } from '../../util/advice.ts';
import { DAY_MS } from '../../util/units.ts';
import { removeReusableCopy } from '../copy/reusable.ts';
import type { ActContext } from '../operation/context.ts';
import { reconcileAction, TIDYING } from '../operation/reconcile-operation.ts';
import type { ReconcileFinding } from './finding.ts';

/** For this long, deletion is left to the host that restored the copy. It will do so unless it has lost its state. */
const OTHER_HOST_GRACE_MS = DAY_MS;

/**
 * Null if the copy may still be needed, its node is not responding, or another ProxWarden host must delete it.
 * `otherwise`: a reason to delete it although it could be reused.
 */
export function reusableCopyFinding(
  { operations, runtime }: Pick<ActContext, 'operations' | 'runtime'>,
  assessment: Assessment,
  kept: Copy,
  observation: Observation,
  otherwise: string | null = null,
): ReconcileFinding | null {
  const { guest } = assessment;
  const { operation } = kept;
  const why = whyNoLongerReusable(kept, { ...assessment, observation }) ?? otherwise;
  if (why === null || operation === null || !apiResponds(observation.clusters[kept.cluster], kept.node))
    return null;
  const isKnown = operations.list().operations.some(({ id }) => id === operation);
  if (!isKnown && runtime.clock.now() - kept.since < OTHER_HOST_GRACE_MS) return null;
  const key = copyName(kept, guest.cluster);
  return {
    container: guest.name,
    text: `${key} was restored by ${operation} but never started, and cannot be reused (${textOf(why)}); planned action: delete it`,
    act: reconcileAction(
      guest,
      `delete ${key}, which was never started`,
      [{ name: 'remove copy', run: (c, r) => removeReusableCopy(c, r, kept) }],
      TIDYING,
    ),
  };
}
