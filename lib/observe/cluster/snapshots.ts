/** Reads the snapshots of guests that are about to be moved for a failure of their service. Read-only. */

import type { Assessment } from '../../decide/decision-input.ts';
import { outageFailoverReason } from '../../decide/health/outages.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Reading } from '../../model/cluster/reading.ts';
import type { State } from '../../model/state/state.ts';
import { orUnknown } from '../../util/errors.ts';
import { NODE_DEADLINE_MS, type ViewDeps } from './view.ts';

export async function readSnapshots(
  view: ClusterView,
  assessments: readonly Assessment[],
  { containers }: Pick<State, 'containers'>,
  {
    api,
    signal,
  }: Pick<ViewDeps, 'signal'> & {
    readonly api: { readonly inspect: Pick<ViewDeps['api']['inspect'], 'snapshots'> };
  },
  isRequested = false,
): Promise<Reading> {
  const reads = assessments.map(async ({ guest, verdict, copies: { current } }) => {
    const record = containers[guest.name];
    if (record === undefined || current?.cluster !== view.cluster || !apiResponds(view, current.node))
      return [];
    const mayMove =
      verdict.kind === 'unhealthy'
        ? isRequested || record.failures + 1 >= guest.failureThreshold
        : outageFailoverReason(record) !== null;
    if (!mayMove) return [];
    // A list that cannot be read must not keep a failed service down.
    const read = api.inspect.snapshots(current.node, current, { signal, timeoutMs: NODE_DEADLINE_MS });
    const all = (await orUnknown(read, signal)) ?? [];
    return all.flatMap(({ name, at, isUnfinished }) =>
      at === undefined || isUnfinished ? [] : [{ vmid: current.vmid, name, at }],
    );
  });
  const snapshots = (await Promise.all(reads)).flat();
  return snapshots.length === 0 ? {} : { snapshots };
}
