/** Keeps track of a guest's copies and identifiers between runs, so that none is lost when its notes can't be read. Pure. */

import { storedKind } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy, guestsAt, lineAt } from '../../model/cluster/guest-lookup.ts';
import { isRetired, lineageMatchesGuest, type Lineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import { isSameVmid } from './clusters-and-vmids.ts';
import type { Place, Subject } from './identity.ts';
import { copyOfKey } from './names.ts';

/**
 * The older copies that no readable line describes, but that still exist: those in the state, and those that a line
 * which is new to the state names as superseded.
 */
export function olderRecordedCopies(
  subject: Subject,
  found: readonly Copy[],
  lines: readonly Lineage[],
): Copy[] {
  const { guest, observation, record } = subject;
  const recorded = record?.known?.copies ?? [];
  // The current copy may have been deleted or forgotten, which takes no other copy off the record.
  const [newest] = [...found, ...(record?.current == null ? recorded : [record.current])]
    .filter(({ phase }) => phase === 'live')
    .toSorted((a, b) => b.epoch - a.epoch);
  if (newest === undefined) return [];
  const named = lines.flatMap(({ cluster, supersedes, epoch }): Copy[] => {
    const key = epoch > (record?.known?.line?.epoch ?? 0) ? copyOfKey(supersedes, cluster) : null;
    if (key === null || key.epoch === 0) return [];
    const at = { ...key, ...storedKind(newest) };
    const detail = detailOfCopy(observation, at);
    return detail === undefined || isRetired(detail)
      ? [{ ...at, phase: 'live', since: 0, operation: null }]
      : [];
  });
  const older: Copy[] = [];
  for (const copy of [...recorded, ...named]) {
    const isOlder = copy.epoch < newest.epoch || (record?.current === null && copy === newest);
    if (!isOlder || [guest, ...found, ...older].some((other) => isSameVmid(other, copy))) continue;
    const place = listedPlace(subject, copy);
    // A restore onto its vmid shows that the copy was deleted.
    if (place !== null && detailOfCopy(observation, place)?.lock !== 'create')
      older.push({ ...copy, node: place.node });
  }
  return older;
}

/** Where a cluster lists this vmid now; null: it does not. */
export function listedPlace({ observation }: Subject, at: Omit<Place, 'node'>): Place | null {
  const view = observation.clusters[at.cluster];
  const [listed] = view === undefined ? [] : guestsAt(view, at.vmid);
  return listed === undefined
    ? null
    : { cluster: at.cluster, node: listed.node, vmid: at.vmid, ...storedKind(at) };
}

/** The copy's own lineage line; undefined: it has none, or it was not read. */
export function lineOf({ guest, observation }: Subject, copy: Copy): Lineage | undefined {
  const line = lineAt(observation.clusters[copy.cluster], copy);
  return line?.container === guest.name && line.epoch === copy.epoch && lineageMatchesGuest(line, copy)
    ? line
    : undefined;
}
