/** Decides whether the guest on the inventory's vmid is a copy, where no lineage line claims it. Pure. */

import type { GuestKind } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { attemptsOf } from '../../model/copies/abandoned-copy.ts';
import { isRetired, type Lineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import { isSameLocation, isSameVmid } from './clusters-and-vmids.ts';
import { findGuard } from './ha-guard.ts';
import {
  hasInheritedLine,
  identifiersOf,
  identifyGuest,
  isNotedAsOther,
  type Place,
  type Subject,
} from './identity.ts';
import { copyOfKey } from './names.ts';
import { identifyOwnVmidOccupant, type OwnVmidOccupant } from './own-vmid.ts';
import { listedPlace } from './recorded-copies.ts';
import { isDisconnected } from './serving.ts';

export type ObservedSubject = Subject & { readonly observation: Observation };

interface KnownCopies {
  /** The trusted lineage lines, and the copies that they describe. */
  readonly lines: readonly Lineage[];
  readonly claimed: readonly Copy[];
  /** The current copy according to the state. */
  readonly known: Copy | null;
  readonly type: GuestKind;
  /** The lineage lines do not match the inventory. */
  readonly hasDrift: boolean;
}

interface OwnVmid {
  /** The copy on the vmid, if it is not among the claimed ones. */
  readonly copies: readonly Copy[];
  readonly doubt: string | null;
  /** A lineage line names a later copy in the place of the one that the state knows. */
  readonly isKnownOvertaken: boolean;
  /** The guest on the vmid is known not to be the original, or `doubt` reports it. */
  readonly isAccountedFor: boolean;
}

export function examineOwnVmid(
  subject: ObservedSubject,
  { lines, claimed, known, type, hasDrift }: KnownCopies,
): OwnVmid {
  const { guest, record } = subject;
  const isClaimed = claimed.some((copy) => isSameVmid(copy, guest));
  const named = lines.flatMap(successorOnOwnVmid);
  const place = listedPlace(subject, { ...guest, type });
  // With `same-vmid`, and after a failback, the guest that the state records as a later copy is not the original.
  const isKnownCopy = known !== null && known.epoch > 0 && place !== null && isSameLocation(known, place);
  const isKnownOvertaken = isKnownCopy && named.some(({ epoch }) => epoch > known.epoch);
  const isRuledOut =
    place === null ||
    isClaimed ||
    (isKnownCopy && !isKnownOvertaken) ||
    // A guest that no lineage line names as the original of these copies is unrelated.
    (hasDrift && claimed.length > 0) ||
    attemptsOf(record).some((attempt) => isSameLocation(attempt, place));
  const copies = known === null ? claimed : [...claimed, known];
  const occupant = isRuledOut ? null : ownVmidOccupant(subject, place, { copies, named });
  if (occupant === null) return { copies: [], doubt: null, isKnownOvertaken, isAccountedFor: isClaimed };
  const { is: copy, doubt } = occupant;
  return {
    copies: copy === null ? [] : [copy],
    doubt,
    isKnownOvertaken,
    isAccountedFor: doubt !== null || copy?.epoch !== 0,
  };
}

/** The guest on the inventory's vmid. Once there are later copies, it may be a new guest or an operator's restore. */
function ownVmidOccupant(
  subject: ObservedSubject,
  place: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>,
  { copies, named }: { readonly copies: readonly Copy[]; readonly named: readonly Copy[] },
): OwnVmidOccupant | null {
  const { guest, observation, record } = subject;
  if (isTestRestore(subject, place, copies)) return null;
  const highest = Math.max(0, ...copies.map(({ epoch }) => epoch));
  const macs = new Set(identifiersOf(subject).macs);
  const own = identifyOwnVmidOccupant({ guest, observation, occupant: place, highest, named, macs });
  if (!copies.some(({ phase }) => phase === 'live')) return own;
  const view = observation.clusters[place.cluster];
  const detail = detailOfCopy(observation, place);
  const isRecorded =
    (!isNotedAsOther(subject, place) &&
      (record?.known?.isOriginalGone !== true || (detail !== undefined && isRetired(detail)))) ||
    own.doubt !== null ||
    (view !== undefined && findGuard(view, place) !== null);
  const identity = identifyGuest(subject, place, isRecorded);
  return identity === 'lookalike' || identity === 'unrelated' ? null : own;
}

/**
 * Whether an operator has restored another copy's backup here with its links down. No poll may have seen the original's
 * deletion. Links that are down mean nothing if a known copy has them too.
 */
export function isTestRestore({ observation }: Subject, place: Place, copies: readonly Copy[]): boolean {
  const detail = detailOfCopy(observation, place);
  return (
    detail !== undefined &&
    isDisconnected(detail) &&
    hasInheritedLine(detail) &&
    !isRetired(detail) &&
    !copies.some((copy) => isSameVmid(copy, place) || isDisconnected(detailOfCopy(observation, copy)))
  );
}

/** The copy that took over under the guest's own vmid, according to this lineage line. */
function successorOnOwnVmid({ cluster, next, operation }: Lineage): Copy[] {
  const key = next === undefined ? null : copyOfKey(next, cluster);
  return key === null ? [] : [{ ...key, phase: 'live', since: 0, operation }];
}
