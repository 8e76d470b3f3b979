/** Records what a run has learned about a guest's copies and identifiers. Pure. */

import { storedKind } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { vmidKey } from '../../model/copies/identity-note.ts';
import type { KnownGuest, Mismatch } from '../../model/copies/known-guest.ts';
import type { Copy } from '../../model/decision.ts';
import { isSameVmid } from './clusters-and-vmids.ts';
import { allCopies, type Copies } from './find-copies.ts';
import {
  identifyGuest,
  identityNoteOf,
  isRecordOf,
  type Subject,
  recordedMismatch,
  type Place,
} from './identity.ts';
import { lineOf, listedPlace } from './recorded-copies.ts';

const MACS_MAX = 32;

/** The record after a poll. A cluster without quorum erases nothing. */
export function rememberGuest(subject: Subject, copies: Copies): KnownGuest {
  const { guest, record } = subject;
  const { current, superseded, rival } = copies;
  const before = isRecordOf(guest, record) ? record?.known : undefined;
  const all = [...(current === null ? [] : [current]), ...superseded];
  const { macs, uuid } = identifiersToRecord(subject, current, before);
  const line = (current === null ? undefined : lineOf(subject, current)) ?? before?.line;
  const isHomeCounted = [...all, ...copies.pending, ...copies.kept].some((copy) => isSameVmid(copy, guest));
  const isOriginalGone = isUnseen(subject, guest)
    ? before?.isOriginalGone === true
    : !isHomeCounted && (current?.epoch ?? 0) > 0;
  const home = isHomeCounted ? null : listedPlace(subject, { ...guest, ...storedKind(current ?? {}) });
  return {
    macs,
    ...(uuid === undefined ? {} : { uuid }),
    copies: copiesToRecord(subject, all, before),
    ...(line === undefined ? {} : { line }),
    mismatches: mismatchesToRecord(subject, all, home, before),
    ...(isOriginalGone ? { isOriginalGone } : {}),
    ...(rival?.isCertain === true ? { rival: { cluster: rival.copy.cluster, vmid: rival.copy.vmid } } : {}),
  };
}

function isUnseen({ observation }: Subject, { cluster }: Pick<Copy, 'cluster'>): boolean {
  return observation.clusters[cluster]?.quorate !== true;
}

/** The identifiers of the current copy, if it is the guest, before those that were known. */
function identifiersToRecord(
  subject: Subject,
  current: Copy | null,
  before: KnownGuest | undefined,
): { macs: string[]; uuid: string | undefined } {
  const detail =
    current !== null && identifyGuest(subject, current, true) === 'copy'
      ? detailOfCopy(subject.observation, current)
      : undefined;
  const macs = new Set([...(detail?.macs ?? []), ...(before?.macs ?? []), ...identityNoteOf(subject).macs]);
  return { macs: [...macs].slice(0, MACS_MAX), uuid: detail?.uuid ?? before?.uuid };
}

function copiesToRecord(
  subject: Subject,
  seen: readonly Copy[],
  before: KnownGuest | undefined,
): KnownGuest['copies'] {
  const unseen = (before?.copies ?? []).filter(
    (old) => isUnseen(subject, old) && !seen.some((copy) => isSameVmid(copy, old)),
  );
  return [...seen.filter((copy) => copy.phase === 'live' && !isSameVmid(copy, subject.guest)), ...unseen];
}

/** `home`: another guest on the original's vmid. */
function mismatchesToRecord(
  subject: Subject,
  seen: readonly Copy[],
  home: Place | null,
  before: KnownGuest | undefined,
): Mismatch[] {
  const places = [...seen, ...(home === null ? [] : [home])];
  const kept = (before?.mismatches ?? []).filter(
    (other) =>
      !places.some((place) => isSameVmid(place, other)) &&
      (isUnseen(subject, other) || (other.isDismissed === true && listedPlace(subject, other) !== null)),
  );
  return [...places.flatMap((place) => mismatchAt(subject, place, place !== home)), ...kept];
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

/** The vmids for the identity note: the deleted original's, and those that any host knows not to be copies. */
export function otherVmids(subject: Subject, copies: Copies): string[] {
  const { guest, observation, record } = subject;
  const exists = (key: string): boolean => {
    const [cluster = '', vmid] = key.split('/');
    return (
      observation.clusters[cluster]?.quorate !== true ||
      listedPlace(subject, { cluster, vmid: Number(vmid) }) !== null
    );
  };
  const others = new Set([
    ...identityNoteOf(subject).others.filter(exists),
    ...(record?.known?.mismatches ?? []).filter(({ isDismissed }) => isDismissed === true).map(vmidKey),
    ...(record?.known?.isOriginalGone === true ? [vmidKey(guest)] : []),
  ]);
  // A guest that cannot be read counts as a copy only until it can.
  for (const copy of allCopies(copies))
    if (detailOfCopy(observation, copy) !== undefined) others.delete(vmidKey(copy));
  return [...others].toSorted();
}
