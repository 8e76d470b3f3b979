/**
 * The rule for what a guest is. A guest is a copy of a protected guest only if two things hold: it shares a MAC address
 * or the SMBIOS UUID with that guest, and it is on record, in the state or in a lineage line. Neither is enough alone:
 * an operator's test restore has the same MAC addresses, and Proxmox VE gives a free vmid to the next new guest. Pure.
 */

import { guestLabel, isSameKind } from '../../model/cluster/guest-kind.ts';
import {
  detailOf,
  detailOfCopy,
  detailsAt,
  detailsInVmidFamily,
  guestsAt,
  lineagesNaming,
  listedAt,
} from '../../model/cluster/guest-lookup.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import {
  NO_IDENTITY_NOTE,
  parseIdentityNote,
  vmidKey,
  type IdentityNote,
} from '../../model/copies/identity-note.ts';
import type { Mismatch } from '../../model/copies/known-guest.ts';
import { isRetired, lineageMatchesGuest, parseLineage, PROXWARDEN_TAG } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import type { Step } from '../../util/advice.ts';
import { entriesOnCopyVmids, isSameVmid, mayHaveVmid } from './clusters-and-vmids.ts';
import { isHalfRestored } from './half-restored.ts';
import { copyName } from './names.ts';

/** A protected guest, and everything that is known about it. */
export interface Subject {
  readonly guest: ProtectedGuest;
  readonly observation: Pick<Observation, 'clusters'>;
  readonly record:
    | Pick<
        GuestState,
        'current' | 'attempts' | 'identity' | 'known' | 'lastHealthyAt' | 'configLostAt' | 'repairedEpoch'
      >
    | undefined;
}

export type Place = Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>;

/** What all copies of a guest share. Without any, the guest has no network interface or has never been read. */
export interface Identifiers {
  readonly macs: readonly string[];
  readonly uuid?: string | undefined;
}

/**
 * | identity | identifiers | on record | treatment |
 * | --- | --- | --- | --- |
 * | `copy` | match | yes | may be stopped, changed, overwritten and deleted |
 * | `altered` | differ | yes, and still marked as a copy | left alone, but needs proof before another copy starts |
 * | `lookalike` | match | no | left alone |
 * | `unrelated` | differ | no, or only its vmid | left alone |
 * | `standby` | | by its marker | handled as a standby |
 * | `unread` | unknown | | left alone; needs proof if it is on record |
 */
export type Identity = 'copy' | 'altered' | 'lookalike' | 'unrelated' | 'standby' | 'unread';

/** Identifies the guest at a place. `isRecorded`: the state, a lineage line or the inventory puts a copy there. */
export function identifyGuest(subject: Subject, place: Place, isRecorded: boolean): Identity {
  const view = subject.observation.clusters[place.cluster];
  const detail = detailOf(view, place);
  const listed = listedAt(view, place);
  const remembered = recordedMismatch(subject.record, place);
  const altered = (): Identity => (isDismissed(subject, place) ? 'unrelated' : 'altered');
  // Its adoption was undone, which this host's state may not know.
  if (!mayHaveVmid(subject.guest, place.cluster, place.vmid) && isNotedAsOther(subject, place))
    return 'unrelated';
  if (!isSameKind(detail ?? listed ?? place, place)) return 'unrelated';
  if (detail === undefined)
    return remembered === undefined ? 'unread' : remembered.isAltered === true ? altered() : 'unrelated';
  if (detail.standby !== undefined) return 'standby';
  // A restore writes the config last.
  if (isHalfRestored(detail) || (detail.config.mounts.length === 0 && isRetired(detail))) return 'unread';
  if (matchesIdentifiers(detail, identifiersOf(subject))) return isRecorded ? 'copy' : 'lookalike';
  return isRecorded && bearsMarks(subject, detail) ? altered() : 'unrelated';
}

/**
 * Why a recorded copy may not be stopped, changed, overwritten or deleted; null: it may. Pass an observation that has
 * just read the copy.
 */
export function whyLeftAlone(subject: Subject, copy: Place): string | null {
  const { name, cluster } = subject.guest;
  const what = copyName(copy, cluster);
  const detail = detailOfCopy(subject.observation, copy);
  switch (identifyGuest(subject, copy, true)) {
    case 'copy':
      return null;
    case 'unread':
      return detail === undefined ? `${what} cannot be read` : `${what} is not completely restored`;
    case 'standby':
      return `${what} is a standby`;
    case 'altered':
    case 'lookalike':
    case 'unrelated':
      break;
  }
  const view = subject.observation.clusters[copy.cluster];
  const observed = detail ?? (view && guestsAt(view, copy.vmid)[0]);
  if (observed !== undefined && !isSameKind(observed, copy))
    return `${name} was ${guestLabel(copy)}, but that vmid now belongs to ${copyName(observed)}`;
  const found = detail?.macs ?? recordedMismatch(subject.record, copy)?.macs ?? [];
  return mismatchText(name, what, found, identifiersOf(subject));
}

/**
 * The same for a config that a step has read just before its request. Only the inventory and the state supply the
 * identifiers. The remains of a restore have none.
 */
export function whyOtherGuest(
  { guest, record }: Omit<Subject, 'observation'>,
  detail: GuestDetail,
): string | null {
  const known = recordedIdentifiers({ guest, record });
  return detail.config.mounts.length === 0 || matchesIdentifiers(detail, known)
    ? null
    : mismatchText(guest.name, copyName(detail), detail.macs, known);
}

function mismatchText(name: string, what: string, found: readonly string[], { macs }: Identifiers): string {
  return `${what} does not have the MAC address of ${name} (found ${found.join(', ') || 'none'}, expected ${macs.join(', ')})`;
}

/** One common identifier is enough, since network interfaces get added, removed and replaced. */
export function matchesIdentifiers(found: Identifiers, known: Identifiers): boolean {
  const wanted = new Set([...known.macs, known.uuid].map((id) => id?.toUpperCase()));
  return (
    known.macs.length === 0 ||
    [...found.macs, found.uuid].some((id) => id !== undefined && wanted.has(id.toUpperCase()))
  );
}

/**
 * The guest's identifiers, from the inventory, the state and the identity note. Before the state has any, they are those
 * of the reference config.
 */
export function identifiersOf(subject: Subject): Identifiers {
  const recorded = recordedIdentifiers(subject);
  const reference = referenceConfig(subject, recorded);
  const { macs, uuid } = recorded.macs.length > 0 ? recorded : (reference ?? recorded);
  return { macs: [...new Set([...macs, ...identityNoteIn(reference, subject.guest).macs])], uuid };
}

/**
 * The config of the newest copy, or else of the original. Anyone who may edit some guest's notes can write a line, so
 * that guest must match the record. Without a record, its vmid must be one of the protected guest's.
 */
function referenceConfig(subject: Subject, recorded = recordedIdentifiers(subject)): GuestDetail | undefined {
  const { guest, observation, record } = subject;
  const last = (isRecordOf(guest, record) ? record?.current : null) ?? guest;
  const home = observation.clusters[last.cluster];
  const isVacant = home?.quorate === true && guestsAt(home, last.vmid).length === 0;
  const copies = Object.values(observation.clusters).flatMap((view) =>
    lineagesNaming(view, guest.name)
      .filter(({ line }) => line.phase === 'live')
      .flatMap(({ node, vmid, line }) => {
        const place = { cluster: view.cluster, node, vmid };
        const detail = detailOf(view, place);
        const isCopy =
          recorded.macs.length > 0
            ? isSameVmid(place, last) || (detail !== undefined && matchesIdentifiers(detail, recorded))
            : mayHaveVmid(guest, view.cluster, vmid) || (isVacant && line.adopted === guest.vmid);
        return isCopy && lineageMatchesGuest(line, place) ? [{ epoch: line.epoch, detail }] : [];
      }),
  );
  const [newest] = copies.toSorted((a, b) => b.epoch - a.epoch);
  if (newest !== undefined || home === undefined) return newest?.detail;
  const [own] = detailsAt(home, last.vmid);
  if (own === undefined || recorded.macs.length > 0 || (isTagged(own) && !hasInheritedLine(own))) return own;
  // A copy whose notes were replaced still has its vmid and its tag, while the original's vmid may have been reused.
  const reserved = entriesOnCopyVmids(guest, home.cluster, home, {
    at: detailsAt,
    like: detailsInVmidFamily,
  });
  return (
    reserved.find(
      (other) =>
        isTagged(other) &&
        parseLineage(other.description)?.vmid !== other.vmid &&
        other.standby === undefined,
    ) ?? own
  );
}

/** Whether the guest is a clone of a copy on another vmid, or was restored from its backup. */
export function hasInheritedLine({ description, vmid }: GuestDetail): boolean {
  return (parseLineage(description)?.vmid ?? vmid) !== vmid;
}

function isTagged(detail: GuestDetail): boolean {
  return isRetired(detail) || detail.tags.includes(PROXWARDEN_TAG);
}

export function identityNoteOf(subject: Subject): IdentityNote {
  return identityNoteIn(referenceConfig(subject), subject.guest);
}

function identityNoteIn(config: GuestDetail | undefined, { name }: ProtectedGuest): IdentityNote {
  return config === undefined ? NO_IDENTITY_NOTE : parseIdentityNote(config.description, name);
}

export function isNotedAsOther(subject: Subject, place: Pick<Copy, 'cluster' | 'vmid'>): boolean {
  return identityNoteOf(subject).others.includes(vmidKey(place));
}

/** Whether an operator has declared, by adopting another guest, that this partial match is not a copy. */
export function isDismissed(subject: Subject, place: Pick<Copy, 'cluster' | 'vmid'>): boolean {
  return recordedMismatch(subject.record, place)?.isDismissed === true || isNotedAsOther(subject, place);
}

/** The identifiers in the inventory and the state. */
export function recordedIdentifiers({ guest, record }: Omit<Subject, 'observation'>): Identifiers {
  const own = isRecordOf(guest, record) ? record : undefined;
  const read = own?.identity ?? null;
  const isRead =
    read !== null && (mayHaveVmid(guest, read.cluster, read.vmid) || read.vmid === own?.current?.vmid);
  const macs = [...guest.macs, ...(isRead ? read.macs : []), ...(own?.known?.macs ?? [])];
  return { macs: [...new Set(macs)], uuid: own?.known?.uuid };
}

/** A record of an original no longer applies once the inventory gives its name to another vmid. */
export function isRecordOf({ cluster, vmid }: ProtectedGuest, record: Subject['record']): boolean {
  const current = record?.current ?? null;
  return current === null || current.epoch > 0 || (current.cluster === cluster && current.vmid === vmid);
}

/** What the last read found on a vmid, unless a failover has put the current copy there since. */
export function recordedMismatch(
  record: Subject['record'],
  place: Pick<Copy, 'cluster' | 'vmid'>,
): Mismatch | undefined {
  const since = record?.current != null && isSameVmid(record.current, place) ? record.current.since : 0;
  return record?.known?.mismatches.find((other) => isSameVmid(other, place) && other.readAt >= since);
}

/** Whether a guest has what a new guest on a reused vmid would not have: ProxWarden's marks, or the guest's address. */
function bearsMarks(subject: Subject, detail: GuestDetail): boolean {
  const { guest, record } = subject;
  const line = parseLineage(detail.description);
  if (line !== null) return line.container === guest.name;
  const ips = (record?.identity ?? referenceConfig(subject))?.ips ?? [];
  return isTagged(detail) || detail.ips.some((ip) => ips.includes(ip));
}

/** The command with which an operator declares that the guest at this place is the protected one. */
export function adoptStep(
  { name, cluster: home }: Pick<ProtectedGuest, 'name' | 'cluster'>,
  { cluster, vmid }: Pick<Copy, 'cluster' | 'vmid'>,
): Step {
  return proxwarden('adopt', [name, vmid], { cluster: cluster === home ? undefined : cluster });
}
