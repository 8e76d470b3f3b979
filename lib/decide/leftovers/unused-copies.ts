/** Selects the copies of this outage that a move deletes from its targets, because they never ran. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { withViews } from '../../model/cluster/reading.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { Copy } from '../../model/decision.ts';
import type { GuestState } from '../../model/state/state.ts';
import { hasNeverRun } from '../copies/never-ran.ts';
import { whyNotRemovable, type LeftoverInput } from './cleanup.ts';

/** Whether the copy has taken its place back from a failover, and has not been healthy since. */
export function isBackInThisOutage(current: Copy, record: GuestState | undefined): boolean {
  return current.was !== undefined && current.since >= (record?.lastHealthyAt ?? 0);
}

/** The newest on each node. Their backups still exist, so they have no unique data even if the original is damaged. */
export function unusedCopies(input: LeftoverInput): Copy[] {
  const { guest, copies, observation, state } = input;
  const [{ current, superseded }, record] = [copies, state.containers[guest.name]];
  if (current === null || !isBackInThisOutage(current, record)) return [];
  // A copy has its original's protection from the archive.
  const isInherited = detailOfCopy(observation, current)?.protection === true;
  const views = Object.values(observation.clusters).map((view) => ({
    ...view,
    details: view.details.map((detail) => ({ ...detail, protection: detail.protection && !isInherited })),
  }));
  const seen = { ...input, observation: withViews(observation, ...views) };
  const unused = superseded.filter(
    (copy) =>
      copy.vmid !== guest.vmid &&
      copy.since >= (record?.lastHealthyAt ?? 0) &&
      hasNeverRun(input, copy) &&
      observation.backups.some(({ volid }) => archiveOf(volid) === archiveOf(copy.source ?? '')) &&
      whyNotRemovable(seen, copy) === null,
  );
  return unused.filter((copy) => copy === unused.find((each) => nodeKey(each) === nodeKey(copy)));
}
