/** Keeps track of a guest's copies and identifiers between runs, so that none is lost when its notes can't be read. Pure. */
import { storedKind } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy, guestsAt, lineagesAt } from '../../model/cluster/guest-lookup.ts';
import type { KnownGuest, Mismatch } from '../../model/copies/known-guest.ts';
import { isRetired, lineageMatchesGuest, type Lineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import { isSameVmid } from './clusters-and-vmids.ts';
import type { Copies } from './find-copies.ts';
import { identifyGuest, isRecordOf, recordedMismatch, type Place, type Subject } from './identity.ts';
import { parseCopyKey } from './names.ts';

const MACS_MAX = 32;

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
  const [newest] = found.filter(({ phase }) => phase === 'live').toSorted((a, b) => b.epoch - a.epoch);
  if (newest === undefined) return [];
  const recorded = record?.known?.copies ?? [];
  const named = lines.flatMap(({ cluster, supersedes, epoch }): Copy[] => {
    const key = epoch > (record?.known?.line?.epoch ?? 0) ? parseCopyKey(supersedes) : null;
    if (key === null || key.epoch === 0) return [];
    const at = { ...key, cluster: key.cluster ?? cluster, ...storedKind(newest) };
    const detail = detailOfCopy(observation, at);
    return detail === undefined || isRetired(detail)
      ? [{ ...at, phase: 'live', since: 0, operation: null }]
      : [];
  });
  const older: Copy[] = [];
  for (const copy of [...recorded, ...named]) {
    if (copy.epoch >= newest.epoch || [guest, ...found, ...older].some((other) => isSameVmid(other, copy)))
      continue;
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

/** The record after a poll. A cluster without quorum erases nothing. */
export function rememberGuest(subject: Subject, copies: Copies): KnownGuest {
  const { guest, observation, record } = subject;
  const { current, superseded, rival } = copies;
  const before = isRecordOf(guest, record) ? record?.known : undefined;
  const isUnseen = ({ cluster }: Pick<Copy, 'cluster'>): boolean =>
    observation.clusters[cluster]?.quorate !== true;
  const all = [...(current === null ? [] : [current]), ...superseded];
  const detail =
    current !== null && identifyGuest(subject, current, true) === 'copy'
      ? detailOfCopy(observation, current)
      : undefined;
  const uuid = detail?.uuid ?? before?.uuid;
  const line = (current === null ? undefined : lineOf(subject, current)) ?? before?.line;
  const isHomeCounted = [...all, ...copies.pending, ...copies.kept].some((copy) => isSameVmid(copy, guest));
  const isOriginalGone = isUnseen(guest)
    ? before?.isOriginalGone === true
    : !isHomeCounted && (current?.epoch ?? 0) > 0;
  const rivalPlace = rival?.isCertain === true ? rival.copy : undefined;
  const unseen = (before?.copies ?? []).filter(
    (old) => isUnseen(old) && !all.some((copy) => isSameVmid(copy, old)),
  );
  const home = isHomeCounted ? null : listedPlace(subject, { ...guest, ...storedKind(current ?? {}) });
  return {
    macs: [...new Set([...(detail?.macs ?? []), ...(before?.macs ?? [])])].slice(0, MACS_MAX),
    ...(uuid === undefined ? {} : { uuid }),
    copies: [...all.filter((copy) => copy.phase === 'live' && !isSameVmid(copy, guest)), ...unseen],
    ...(line === undefined ? {} : { line }),
    mismatches: [
      ...[...all, ...(home === null ? [] : [home])].flatMap((place) =>
        mismatchAt(subject, place, place !== home),
      ),
      ...(before?.mismatches ?? []).filter(
        (other) =>
          ![...all, ...(home === null ? [] : [home])].some((place) => isSameVmid(place, other)) &&
          (isUnseen(other) || (other.isDismissed === true && listedPlace(subject, other) !== null)),
      ),
    ],
    ...(isOriginalGone ? { isOriginalGone } : {}),
    ...(rivalPlace === undefined ? {} : { rival: { cluster: rivalPlace.cluster, vmid: rivalPlace.vmid } }),
  };
}

/** The copy's own lineage line; undefined: it has none, or it was not read. */
export function lineOf({ guest, observation }: Subject, copy: Copy): Lineage | undefined {
  const view = observation.clusters[copy.cluster];
  const line = view && lineagesAt(view, copy.vmid).find(({ node }) => node === copy.node)?.line;
  return line?.container === guest.name && line.epoch === copy.epoch && lineageMatchesGuest(line, copy)
    ? line
    : undefined;
}

function mismatchAt(subject: Subject, place: Place, isRecorded: boolean): Mismatch[] {
  const before = recordedMismatch(subject.record, place);
  const detail = detailOfCopy(subject.observation, place);
  if (detail === undefined) return before === undefined ? [] : [before];
  const identity = identifyGuest(subject, place, isRecorded);
  // A lookalike has the guest's MAC addresses, so it needs proof while it can't be read.
  if (identity !== 'altered' && identity !== 'unrelated') return [];
  return [
    {
      cluster: place.cluster,
      vmid: place.vmid,
      macs: detail.macs,
      readAt: detail.readAt,
      ...(identity === 'altered' ? { isAltered: true } : {}),
      ...(before?.isDismissed === true ? { isDismissed: true } : {}),
    },
  ];
}
