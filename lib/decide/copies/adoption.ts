/** Decides what it takes to make a guest that an operator names the current copy, or why that is refused. Pure. */

import { guestLabel, isSameKind } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy, listedAt } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import { missedFailoversIn, outdatedAt } from '../../model/cluster/outdated-view.ts';
import { hasDrillLine } from '../../model/copies/drill.ts';
import type { KnownGuest } from '../../model/copies/known-guest.ts';
import { lineageMatchesGuest, parseLineage, type Lineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { chained, guestStep, onNode, toRun } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { isCopyVmid, isSameLocation, isSameVmid, isVmidOfGuest } from './clusters-and-vmids.ts';
import { allCopies, type Copies } from './find-copies.ts';
import { isHalfRestored } from './half-restored.ts';
import {
  identifiersOf,
  identifyGuest,
  matchesIdentifiers,
  recordedMismatch,
  type Place,
  type Subject,
} from './identity.ts';
import { copyKey, copyName } from './names.ts';
import { lowestEpochOf } from './next-copy.ts';
import { lineOf } from './recorded-copies.ts';
import { rememberGuest } from './remember-guest.ts';
import { isDisconnected } from './serving.ts';
import { addressConflictAdvice } from './unsettled.ts';

export interface AdoptionInput extends Subject {
  readonly inventory: Pick<Inventory, 'guests'>;
  readonly observation: Observation;
  readonly copies: Copies;
  /** The guest to adopt, with its own kind. */
  readonly place: Place;
}

interface Obstacle {
  readonly why: string;
  readonly hint?: Advice;
}

/** Why the guest cannot be adopted, and what to do; null: it can. */
export function adoptionObstacle(input: AdoptionInput): Obstacle | null {
  const { copies, place } = input;
  const others = allCopies(copies).filter(
    (copy) => !isSameVmid(copy, place) && !mistakenCopies(input).includes(copy),
  );
  return (
    otherOwner(input) ??
    forbiddingMode(input) ??
    unfitGuest(input) ??
    otherKind(input, others) ??
    unreadCopy(input, others) ??
    runningCopy(input, others) ??
    addressConflict(input, others) ??
    hibernatedCopy(input, others)
  );
}

/**
 * Whether the guest has taken the vmid back from the current copy, whose node shows that it does not run. With
 * `same-vmid`, an operator returns to an earlier copy by swapping their configs, which looks like an outdated database.
 */
export function hasTakenVmidBack({ observation, copies: { current }, place }: AdoptionInput): boolean {
  if (current === null || !isSameVmid(current, place) || current.node === place.node) return false;
  const view = observation.clusters[current.cluster];
  const running = view?.nodes.find(({ name }) => name === current.node)?.netstat;
  return (
    outdatedAt(view, current)?.cause === 'lost' &&
    missedFailoversIn(view).length === 0 &&
    running?.includes(current.vmid) === false
  );
}

function otherOwner({ guest, inventory, observation, place }: AdoptionInput): Obstacle | null {
  const detail = detailOfCopy(observation, place);
  const line = detail === undefined ? null : parseLineage(detail.description);
  const owner =
    line !== null && lineageMatchesGuest(line, place)
      ? line.container
      : Object.values(inventory.guests).find(
          (entry) => entry.cluster === place.cluster && isVmidOfGuest(entry, place.cluster, place.vmid),
        )?.name;
  return owner === undefined || owner === guest.name
    ? null
    : { why: `${copyName(place, guest.cluster)} belongs to ${owner}` };
}

function forbiddingMode(input: AdoptionInput): Obstacle | null {
  const { name, mode, file } = input.guest;
  return mode === 'off' || (mode === 'observe' && needsLine(input))
    ? {
        why: `${name} has mode: ${mode}, so ProxWarden does not change it`,
        hint: `remove its mode in ${file}`,
      }
    : null;
}

/** What in the guest's own config rules it out. */
function unfitGuest(input: AdoptionInput): Obstacle | null {
  const { guest, observation, place } = input;
  const what = copyName(place, guest.cluster);
  const detail = detailOfCopy(observation, place);
  if (detail === undefined)
    return needsLine(input)
      ? { why: `${what} cannot be read`, hint: `repeat this command when ${place.node} responds` }
      : null;
  if (detail.standby !== undefined)
    return {
      why: `${what} is a standby`,
      hint: advice`${toRun(proxwarden('failover', guest.name))} to put it in service`,
    };
  if (detail.template) return { why: `${what} is a template` };
  if (hasDrillLine(detail.description)) return { why: `${what} is a test restore` };
  if (isHalfRestored(detail)) return { why: `${what} is not completely restored` };
  if (detail.lock !== null && needsLine(input))
    return { why: `${what} is locked (${detail.lock})`, hint: 'repeat this command when its task has ended' };
  if (detail.macs.length === 0 && guest.macs.length > 0)
    return {
      why: `${what} has no network interface`,
      hint: `remove macs: of ${guest.name} from the inventory`,
    };
  return null;
}

/** A VM may replace a container, or the reverse, only on the original's vmid and if there is no other copy. */
function otherKind(
  { guest, copies, place, record }: AdoptionInput,
  others: readonly Copy[],
): Obstacle | null {
  if (isSameKind(place, copies.current ?? record?.current ?? place)) return null;
  if (others.length === 0 && isSameVmid(place, guest)) return null;
  return {
    why: `${copyName(place, guest.cluster)} is not the same kind of guest as ${guest.name}`,
    hint: 'add it to the inventory under another name',
  };
}

function unreadCopy(input: AdoptionInput, others: readonly Copy[]): Obstacle | null {
  const why = input.copies.unread[0] ?? unreadGuest(input, [input.place, ...others]);
  return why === undefined ? null : { why, hint: 'repeat this command when that node responds' };
}

function runningCopy(input: AdoptionInput, others: readonly Copy[]): Obstacle | null {
  const { guest, observation, place } = input;
  const running = others.find(
    (copy) =>
      identifyGuest(input, copy, true) === 'copy' && detailOfCopy(observation, copy)?.status === 'running',
  );
  return running === undefined
    ? null
    : {
        why: `${copyName(running, guest.cluster)} is another copy of ${guest.name}, and is running`,
        hint: advice`${toRun(onNode(running.node, guestStep(running, 'shutdown')))} first, if ${guestLabel(place)} is to replace it`,
      };
}

/** A hibernated copy cannot be marked as an old one, and must not be resumed beside its replacement. */
function hibernatedCopy(input: AdoptionInput, others: readonly Copy[]): Obstacle | null {
  const { guest, observation, place } = input;
  const hibernated = others.find(
    (copy) =>
      identifyGuest(input, copy, true) === 'copy' && detailOfCopy(observation, copy)?.lock === 'suspended',
  );
  if (hibernated === undefined || !needsLine(input)) return null;
  const shutDown = onNode(
    hibernated.node,
    chained([guestStep(hibernated, 'resume'), guestStep(hibernated, 'shutdown')]),
  );
  const first =
    detailOfCopy(observation, place)?.status === 'running'
      ? advice`${toRun(onNode(place.node, guestStep(place, 'shutdown')))}, then`
      : 'shut down any guest that runs in its place, then run';
  return {
    why: `${copyName(hibernated, guest.cluster)} is another copy of ${guest.name}, and is hibernated`,
    hint: advice`${first} ${shutDown}; repeat this command, then run ${onNode(place.node, guestStep(place, 'start'))}`,
  };
}

/** Names a guest that its online node has not reported on, and that may therefore be running. */
function unreadGuest({ guest, observation }: AdoptionInput, places: readonly Place[]): string | undefined {
  const unread = places.find((place) => {
    const view = observation.clusters[place.cluster];
    const isOnline = view?.nodes.some(({ name, online }) => name === place.node && online) === true;
    const isListed = (isOnline || apiResponds(view, place.node)) && listedAt(view, place) !== undefined;
    return isListed && detailOfCopy(observation, place)?.status == null;
  });
  return unread && `the state of ${copyName(unread, guest.cluster)} cannot be read`;
}

/** Altered copies and stray guests become separate guests, which nothing keeps stopped or reports any more. */
function addressConflict(input: AdoptionInput, others: readonly Copy[]): Obstacle | null {
  const { guest, observation, place } = input;
  const own = detailOfCopy(observation, place);
  if (own === undefined) return null;
  const altered = others.filter((other) => identifyGuest(input, other, true) === 'altered');
  // A line that is not trusted for its MAC address will be, once that address is adopted.
  const strays = strayGuests(input).filter(
    (stray) => parseLineage(stray.description)?.vmid !== stray.vmid || !matchesIdentifiers(stray, own),
  );
  for (const other of [...altered, ...strays]) {
    const detail = detailOfCopy(observation, other);
    if (detail === undefined || isSameVmid(other, place) || isDisconnected(detail)) continue;
    const address =
      detail.ips.find((ip) => own.ips.includes(ip)) ??
      detail.macs.find((mac) => identifiersOf(input).macs.includes(mac));
    const isRunning = detail.status === 'running';
    if (address !== undefined && (isRunning || detail.onboot))
      return {
        why: `${copyName(other, guest.cluster)} also has the address ${address}, and ${isRunning ? 'is running' : 'has onboot=1'}`,
        hint: advice`${addressConflictAdvice(detail)} first`,
      };
  }
  return null;
}

function haveAnythingInCommon(a: GuestDetail, b: GuestDetail): boolean {
  return (
    (b.macs.length > 0 && matchesIdentifiers(a, b)) ||
    a.hostname === b.hostname ||
    a.ips.some((ip) => b.ips.includes(ip))
  );
}

/** Whether the guest has neither a copy's vmid, nor an identifier, the name or an address of the protected guest. */
export function matchesNothing(input: AdoptionInput): boolean {
  const { guest, observation, copies, record, place } = input;
  const detail = detailOfCopy(observation, place);
  if (detail === undefined) return false;
  const known = identifiersOf(input);
  const configs = allCopies(copies).flatMap((copy) => detailOfCopy(observation, copy) ?? []);
  return !(
    (known.macs.length > 0 && matchesIdentifiers(detail, known)) ||
    detail.hostname === guest.name ||
    detail.ips.some((ip) => record?.identity?.ips.includes(ip) === true) ||
    configs.some((config) => haveAnythingInCommon(detail, config))
  );
}

/** The guests whose adoption this one undoes: they were adopted after this guest, and have nothing in common with it. */
export function mistakenCopies(input: AdoptionInput): Copy[] {
  const { observation, copies, place } = input;
  const detail = detailOfCopy(observation, place);
  if (detail === undefined || matchesNothing(input)) return [];
  const epoch = allCopies(copies).find((copy) => isSameVmid(copy, place))?.epoch ?? 0;
  return allCopies(copies).filter((copy) => {
    const config = detailOfCopy(observation, copy);
    const isLater = copy.epoch > epoch && lineOf(input, copy)?.adopted !== undefined;
    return isLater && config !== undefined && !haveAnythingInCommon(detail, config);
  });
}

/** Whether the guest needs a new generation. Otherwise it is the current copy already, and only the state changes. */
export function needsLine({
  guest,
  copies: { current, superseded, pending },
  record,
  place,
}: AdoptionInput): boolean {
  if (current === null || !isSameLocation(current, place)) return true;
  const isNewOriginal = !isSameKind(current, place) && isSameVmid(place, guest);
  const rivals = [...superseded, ...pending].some(({ epoch }) => epoch >= current.epoch);
  return !isNewOriginal && (rivals || current.epoch < (record?.current?.epoch ?? 0));
}

/** The line of the new generation, which is above every generation that is known to have existed. */
export function adoptedLine(input: AdoptionInput, fresh: Pick<Lineage, 'operation' | 'at'>): Lineage {
  const { guest, observation, copies, record, place } = input;
  const { cluster, node, vmid } = place;
  const lines = Object.values(observation.clusters).flatMap(({ lineages }) =>
    lineages.flatMap(({ line }) => (line.container === guest.name ? [line] : [])),
  );
  const known = [...(record?.current == null ? [] : [record.current]), ...allCopies(copies), ...copies.kept];
  const [before] = known.filter((copy) => !isSameVmid(copy, place)).toSorted((a, b) => b.epoch - a.epoch);
  const epochs = [...known, ...lines].map(({ epoch }) => epoch);
  const home = record?.known?.line?.home;
  const was = unchangedCopy(input);
  return {
    container: guest.name,
    cluster,
    node,
    vmid,
    epoch: Math.max(lowestEpochOf(guest, cluster, vmid) ?? 0, ...epochs) + 1,
    supersedes: before === undefined ? '' : copyKey(before, cluster),
    source: was?.source ?? '',
    phase: 'live',
    ...fresh,
    ...(was === undefined
      ? {}
      : { was: (was.was ?? was).epoch, wasSince: Math.round((was.was ?? was).since) }),
    ...(home === undefined ? {} : { home }),
    adopted: guest.vmid,
  };
}

/** The copy that the guest was before, unless another copy's backup was restored over it. Its backups remain its own. */
function unchangedCopy(input: AdoptionInput): Copy | undefined {
  const copy = allCopies(input.copies).find((other) => isSameLocation(other, input.place));
  const notes = detailOfCopy(input.observation, input.place)?.description ?? '';
  return copy !== undefined && (parseLineage(notes) === null || lineOf(input, copy) !== undefined)
    ? copy
    : undefined;
}

/**
 * The record once the guest is adopted. It has the guest's identifiers beside the earlier ones, and no longer counts
 * the other partial matches as copies.
 */
export function knownAfterAdoption(input: AdoptionInput): KnownGuest {
  const { observation, copies, record, place } = input;
  const { rival: _rival, uuid: _uuid, ...known } = rememberGuest(input, copies);
  const found = detailOfCopy(observation, place) ?? {
    ...(recordedMismatch(record, place) ?? identifiersOf(input)),
    uuid: undefined,
  };
  const isSameGuest = found.macs.length > 0 && isSameKind(place, copies.current ?? place);
  const uuid = found.uuid ?? (isSameGuest ? record?.known?.uuid : undefined);
  const released = mistakenCopies(input).map((copy) => ({
    cluster: copy.cluster,
    vmid: copy.vmid,
    macs: detailOfCopy(observation, copy)?.macs ?? [],
    readAt: observation.at,
  }));
  const strays = strayGuests(input)
    .filter((stray) => !known.mismatches.some((other) => isSameVmid(other, stray)))
    .map(({ cluster, vmid, macs, readAt }) => ({ cluster, vmid, macs, readAt }));
  // An altered copy with the adopted MAC address matches again.
  const mismatches = known.mismatches.filter(
    ({ isAltered, macs }) => isAltered !== true || !macs.some((mac) => found.macs.includes(mac)),
  );
  const earlier = identifiersOf(input).macs.filter((mac) => !released.some(({ macs }) => macs.includes(mac)));
  return {
    ...known,
    copies: known.copies.filter((copy) => !released.some((other) => isSameVmid(other, copy))),
    macs: [...new Set([...found.macs, ...(isSameGuest ? earlier : [])])],
    ...(uuid === undefined ? {} : { uuid }),
    mismatches: [...mismatches, ...strays, ...released]
      .filter((other) => !isSameVmid(other, place))
      .map((other) => ({ ...other, isDismissed: true })),
  };
}

/** The guests on vmids for copies that are not copies. */
function strayGuests({ guest, observation, copies }: AdoptionInput): (GuestDetail & Place)[] {
  const counted = [...allCopies(copies), ...copies.kept];
  return Object.values(observation.clusters)
    .flatMap(({ cluster, details }) => details.map((detail) => ({ ...detail, cluster })))
    .filter(
      (other) =>
        isCopyVmid(guest, other.cluster, other.vmid) && !counted.some((one) => isSameVmid(one, other)),
    );
}
