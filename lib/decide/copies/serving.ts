/**
 * Decides which of two copies serves, by what has run. A restore reproduces every mark of a copy, and an operator can
 * edit them, but no backup contains a node's task log. Pure.
 *
 * If both run with one address, ProxWarden stops one of the two. Normally that is the old copy. It stops the current copy instead if
 * the node's task log proves that the old one had run alone for long enough, or that a boot started the current copy
 * beside it.
 */

import { detailOfCopy, guestsAt } from '../../model/cluster/guest-lookup.ts';
import { knownTask } from '../../model/cluster/last-task.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import { isRetired } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { isSameVmid } from './clusters-and-vmids.ts';
import { findGuard, isHaStartRequested } from './ha-guard.ts';
import { identifyGuest, matchesIdentifiers, type Subject } from './identity.ts';
import { hasDisklessConfig } from './reverted-config.ts';

type Seen = Subject & { readonly observation: Observation };

/**
 * How an old copy that has served stands to the current one. One that has not served is stopped in any case.
 *
 * | standing | situation | what is stopped |
 * | --- | --- | --- |
 * | `alone` | the current copy is not in service | nothing |
 * | `apart` | the two do not collide | nothing |
 * | `first` | they collide, and the old copy was in service first | the current copy, if it is a proven copy |
 * | `second` | they collide otherwise | the old copy |
 */
type Standing = 'alone' | 'apart' | 'first' | 'second';

/** An older copy that has served in place of the current one, so that each has data of its own. */
export interface Rival {
  readonly copy: Copy;
  readonly standing: Exclude<Standing, 'second'>;
  /** False: the node's tasks could not be read, so the next run checks again who has started it. */
  readonly isCertain: boolean;
}

/** The old copy that is not stopped. It remains a rival, even if stopped, until a copy is adopted or it stands second. */
export function findRival(subject: Seen, current: Copy, superseded: readonly Copy[]): Rival | null {
  const { observation, record } = subject;
  const own = detailOfCopy(observation, current);
  const older = superseded.filter(({ epoch }) => epoch < current.epoch);
  const recorded = older.find(
    (old) => record?.known?.rival !== undefined && isSameVmid(old, record.known.rival),
  );
  const candidates = older.flatMap((copy) => {
    const standing = standingOf(subject, copy, current);
    return standing === 'second' ? [] : [{ copy, standing }];
  });
  const intact = candidates.filter(({ copy }) => identifyGuest(subject, copy, true) === 'copy');
  const rival =
    intact.find(({ copy }) => hasServed(subject, copy, current) || isOnlyUsable(subject, copy, current)) ??
    candidates.find(({ copy }) => copy === recorded);
  if (rival !== undefined) return { ...rival, isCertain: true };
  const unsure = intact.find(
    ({ copy, standing }) =>
      detailOfCopy(observation, copy)?.start?.by === 'unknown' &&
      (own?.status === 'stopped' || standing === 'apart'),
  );
  return unsure === undefined ? null : { ...unsure, isCertain: false };
}

/** The copies whose `start` the rule needs. `running`: the old copies that run. */
export function startsToRead(subject: Seen, current: Copy, running: readonly Copy[]): readonly Copy[] {
  const mayBeFirst = (old: Copy): boolean =>
    ranBeforeBoot(subject, old, current) || hasHeadStart(subject, old, current);
  if (running.some((old) => isInService(subject, current) && mayBeFirst(old))) return [...running, current];
  return running.some((old) => standingOf(subject, old, current) !== 'second') ? running : [];
}

function standingOf(subject: Seen, old: Copy, current: Copy): Standing {
  if (isCutOff(subject, current, old)) return 'apart';
  if (!isInService(subject, current)) return 'alone';
  const [own, other] = [current, old].map((copy) => detailOfCopy(subject.observation, copy));
  if (own !== undefined && other?.status === 'running' && !collide(own, other)) return 'apart';
  // A start by its node's boot is nobody's choice.
  const hasBooted = own?.start?.by !== 'operator' && ranBeforeBoot(subject, old, current);
  return hasBooted || hasHeadStart(subject, old, current, own?.start?.pausedUntil ?? 0) ? 'first' : 'second';
}

/** An address that no config shows, as with DHCP, may be the same. */
function collide(a: GuestDetail, b: GuestDetail): boolean {
  if (isDisconnected(a) !== isDisconnected(b)) return false;
  return (
    matchesIdentifiers(a, b) ||
    a.ips.length === 0 ||
    b.ips.length === 0 ||
    a.ips.some((ip) => b.ips.includes(ip))
  );
}

/** Whether the old copy was started after it was replaced, and long before `until`: by default, the current one's start. */
function hasHeadStart(
  { observation }: Seen,
  old: Copy,
  current: Copy,
  until = detailOfCopy(observation, current)?.startedAt ?? observation.at,
): boolean {
  const startedAt = detailOfCopy(observation, old)?.startedAt ?? Infinity;
  return current.since < startedAt && until - startedAt >= SERVED_MS;
}

/** Whether all of a guest's links are down, as in an operator's test restore. */
export function isDisconnected(detail: GuestDetail | undefined): boolean {
  const nets = detail?.config.nets ?? [];
  return nets.length > 0 && nets.every(({ isDown }) => isDown === true);
}

/** Whether clients can reach only the old copy. If both are disconnected, the guest may use a device of its node. */
export function isCutOff({ observation }: Subject, current: Copy, old: Copy): boolean {
  return (
    isDisconnected(detailOfCopy(observation, current)) && !isDisconnected(detailOfCopy(observation, old))
  );
}

/** Whether the current copy is running, or its node is online and does not report otherwise. */
function isInService(subject: Subject, current: Copy): boolean {
  if (identifyGuest(subject, current, true) === 'unrelated') return false;
  const view = subject.observation.clusters[current.cluster];
  const detail = detailOfCopy(subject.observation, current);
  if (detail?.status != null) return detail.status !== 'stopped' || detail.starting !== undefined;
  return (
    view !== undefined &&
    isNodeOnline(view, current.node) &&
    guestsAt(view, current.vmid).some(({ status }) => status === 'running')
  );
}

/** An old copy that has run alone for this long has served clients, whatever has started it. */
export const SERVED_MS = 10 * MINUTE_MS;

/** Whether the old copy took the place of the current one before the current one's node booted. */
function ranBeforeBoot({ observation }: Seen, old: Copy, current: Copy): boolean {
  const startedAt = detailOfCopy(observation, old)?.startedAt ?? Infinity;
  const view = observation.clusters[current.cluster];
  const uptime = view?.nodes.find(({ name }) => name === current.node)?.uptimeSeconds ?? 0;
  return view !== undefined && uptime > 0 && current.since < startedAt && startedAt < view.at - uptime * 1000;
}

/** Whether a power cut has undone a failback in the configs of both copies, so that a boot has started the old one. */
function isOnlyUsable(subject: Seen, old: Copy, current: Copy): boolean {
  const detail = detailOfCopy(subject.observation, old);
  return detail !== undefined && detail.onboot && !isRetired(detail) && hasDisklessConfig(subject, current);
}

/** Whether an old copy was put in service on purpose, or has been in service for long. */
function hasServed({ guest, observation, record }: Seen, old: Copy, current: Copy): boolean {
  const [view, detail] = [observation.clusters[old.cluster], detailOfCopy(observation, old)];
  if (view === undefined || detail === undefined) return false;
  const { start, startedAt = Infinity } = detail;
  // An autostart block turns an operator's start into a request to the HA manager.
  if (start?.by === 'operator' || isHaStartRequested(findGuard(view, old)?.entry)) return true;
  // An operator who puts a lost config back has chosen that copy.
  if (record?.configLostAt !== undefined && record.repairedEpoch !== current.epoch) return false;
  if ((detailOfCopy(observation, current)?.startedAt ?? view.at) - startedAt >= SERVED_MS) return true;
  // No boot starts such a guest. A host that did not know of the current copy has, after a confirmation.
  const usedAt = detail.startedAt ?? knownTask(detail)?.endedAt ?? 0;
  return (
    guest.failover.autostart === 'proxwarden' &&
    !detail.onboot &&
    !isRetired(detail) &&
    usedAt > current.since
  );
}
