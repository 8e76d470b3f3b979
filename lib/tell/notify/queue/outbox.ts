/**
 * outbox.json holds undelivered messages, so that they survive a crash or a network outage. Delivery is at least once:
 * if a run is killed between sending a message and recording that, the message is sent again.
 */

import { join } from 'node:path';
import type { NotifyTarget } from '../../../model/inventory/notify.ts';
import type { Claim } from '../../../model/items.ts';
import { MAX_CLOCK_SKEW_MS } from '../../../model/state/clock-skew.ts';
import { DurableJson } from '../../../state/directory/durable.ts';
import type { StateLocation } from '../../../state/directory/location.ts';
import { createSpareDir } from '../../../state/directory/spare.ts';
import { withReentrantLock } from '../../../state/lock/lock.ts';
import type { Clock } from '../../../util/clock.ts';
import { isOnClusterFs } from '../../../util/cluster-files.ts';
import { StateError } from '../../../util/errors.ts';
import { DAY_MS } from '../../../util/units.ts';
import type { Notice } from '../facts/notices.ts';
import type { Progress } from '../facts/progress.ts';
import type { Incidents } from '../incidents/incident.ts';
import { awaitsStep } from '../incidents/news.ts';
import { applyFindings, type Findings } from '../incidents/standing.ts';
import { bundle } from './bundling.ts';
import { correctFutureTimes } from './future-times.ts';
import { addNotices, Outbox, queueNews, type OutboxEntry } from './queue.ts';
import { isRationed, withSent } from './rationing.ts';

/** A run has this long to send a message. After that another run may try. */
const CLAIM_MS = 60_000;
const RETRY_DELAYS_MS = [60_000, 120_000];
const MAX_DELAY_MS = 300_000;
/** Undelivered messages expire after this time. */
const EXPIRY_MS = 3 * DAY_MS;
/** Without its all-clear, a delivered alert would stand for good. */
const ALL_CLEAR_EXPIRY_MS = 30 * DAY_MS;

export interface OutboxStore {
  readonly dir: string;
  /** False until the first notice is added. */
  exists(): boolean;
  /** All queued messages. Throws FailedError if the file cannot be trusted. */
  waiting(): readonly OutboxEntry[];
  incidents(): Incidents;
  /** Updates the incidents with a poll, and queues their news. */
  review(findings: Findings, targets: readonly NotifyTarget[], progress: () => Progress | undefined): void;
  /** Queues notices durably for each subscribed target. With `progress`, those about an outage update its incident. */
  add(
    notices: readonly Notice[],
    targets: readonly NotifyTarget[],
    progress?: () => Progress | undefined,
  ): void;
  /** Claims the due messages for a minute, so that no other run sends them. Drops messages for removed targets. */
  take(targets: readonly NotifyTarget[], options?: TakeOptions): readonly OutboxEntry[];
  /** Records the result of claimed messages: null if sent, otherwise the error. Returns the abandoned messages. */
  settle(
    taken: readonly OutboxEntry[],
    failure: string | null,
    progress?: Pick<OutboxEntry, 'mailedAt' | 'failedBesideMail' | 'delivered'>,
    record?: (incidents: Incidents) => void,
  ): readonly OutboxEntry[];
}

interface TakeOptions {
  /** Whether a notice waits for the rest of its event. */
  readonly isOpen?: (notice: Notice) => boolean;
  /** The targets whose messages are claimed. Default: all. */
  readonly only?: readonly NotifyTarget[];
  readonly host?: string;
  readonly progress?: () => Progress | undefined;
}

/** Opens the outbox in the state directory `dir`, which openState has checked. */
export function openOutbox(dir: string, { clock }: { readonly clock: Clock }): OutboxStore {
  const packed = isOnClusterFs(dir);
  const file = new DurableJson(join(dir, packed ? 'outbox.json.gz' : 'outbox.json'), {
    schema: Outbox,
    packed,
    version: 1,
    ifDamaged: 'refuse',
    what: 'outbox',
    advice: 'move the file away; only the queued notifications are lost',
  });
  const read = (): Outbox => file.read() ?? { version: 1, waiting: [], held: [], incidents: {}, known: [] };
  const change = <T>(mutate: (outbox: Outbox) => T): T =>
    withReentrantLock(dir, { clock }, (assertHeld) => {
      const { outbox, result, hasChanged } = attempt(mutate);
      if (hasChanged) file.write(outbox, assertHeld);
      return result;
    });
  const attempt = <T>(mutate: (outbox: Outbox) => T) => {
    const outbox = read();
    const before = JSON.stringify(outbox);
    return { outbox, result: mutate(outbox), hasChanged: JSON.stringify(outbox) !== before };
  };
  /** Most runs change nothing, and need neither the lock nor a write. */
  const update = <T>(mutate: (outbox: Outbox) => T): T => {
    const { result, hasChanged } = attempt(mutate);
    return hasChanged ? change(mutate) : result;
  };
  const same = (a: OutboxEntry) => (b: OutboxEntry) => a.target === b.target && a.notice.key === b.notice.key;

  return {
    dir,
    exists: () => file.read() !== null,
    waiting: () => read().waiting,
    incidents: () => read().incidents,
    review: (findings, targets, progress) =>
      update((outbox) => {
        correctFutureTimes(outbox, clock.now());
        const present =
          findings.asking.length + Object.keys(outbox.incidents).length > 0 ? progress() : undefined;
        if (present === undefined) return;
        applyFindings(outbox.incidents, findings, present);
        for (const target of targets)
          queueNews(outbox, target, present, (entry) => isDue(entry, undefined, present.now));
      }),
    add(notices, targets, progress) {
      // Each run offers the notices of the last day's journals again, which needs neither the lock nor a write.
      const { known } = read();
      if (notices.every(({ key }) => known.includes(key))) return;
      change((outbox) => addNotices(outbox, notices, targets, progress?.()));
    },
    take(targets, { isOpen = () => false, only = targets, host, progress } = {}) {
      const now = clock.now();
      const names = new Set(targets.map((target) => target.name));
      const isFree = (entry: OutboxEntry): boolean => isDue(entry, host, now);
      return update((outbox) => {
        for (const list of ['waiting', 'held'] as const)
          outbox[list] = outbox[list].filter((entry) => names.has(entry.target));
        const present =
          outbox.held.length + Object.keys(outbox.incidents).length > 0 ? progress?.() : undefined;
        return only.flatMap((target) => {
          if (present !== undefined) queueNews(outbox, target, present, isFree);
          const send = bundle(
            target,
            outbox.waiting.filter((entry) => entry.target === target.name && isFree(entry)),
            (notice) =>
              (present !== undefined && awaitsStep(notice, outbox.incidents, target, present)) ||
              isOpen(notice),
          );
          if (send.length > 0 && target.via.kind === 'ntfy') {
            if (isRationed(outbox.sent ?? {}, send, now)) return [];
            outbox.sent = withSent(outbox.sent ?? {}, send, now);
          }
          // A target's retries go together, so that no resolution arrives before its alert.
          const taken = outbox.waiting.filter(
            (entry) =>
              send.includes(entry) ||
              (send.length > 0 && entry.target === target.name && entry.failure !== null),
          );
          for (const entry of taken) {
            entry.notBefore = now + CLAIM_MS;
            if (host !== undefined) entry.triedOn = [...new Set([...(entry.triedOn ?? []), host])];
          }
          return structuredClone(taken);
        });
      });
    },
    settle(taken, failure, { mailedAt, ...progress } = {}, record) {
      if (taken.length === 0) return [];
      const now = clock.now();
      return change((outbox) => {
        const lost: OutboxEntry[] = [];
        record?.(outbox.incidents);
        outbox.waiting = outbox.waiting.filter((entry) => {
          if (!taken.some(same(entry))) return true;
          if (failure === null) return false;
          entry.failure = failure;
          Object.assign(entry, progress, mailedAt && { mailedAt: { ...entry.mailedAt, ...mailedAt } });
          entry.notBefore = now + (RETRY_DELAYS_MS[entry.attempts] ?? MAX_DELAY_MS);
          entry.attempts += 1;
          if (now - entry.notice.at < expiryOf(entry.notice)) return true;
          lost.push(entry);
          return false;
        });
        // An all-clear must not outlive a later alert about its condition.
        outbox.waiting = outbox.waiting.filter((entry) => !lost.some((alert) => revokes(alert, entry)));
        return lost;
      });
    },
  };
}

/** The state's outbox, or one in memory while that is damaged. cli/run/failed-run.ts reports the damage. */
export function usableOutbox({ dir, local }: StateLocation, deps: { readonly clock: Clock }): OutboxStore {
  const outbox = openOutbox(dir, deps);
  try {
    outbox.waiting();
    return outbox;
  } catch (error) {
    if (!(error instanceof StateError)) throw error;
    return openOutbox(createSpareDir(local, 'outbox'), deps);
  }
}

/** A host that cannot deliver may be the first at every retry, so the others do not wait for its delay. */
function isDue(
  { notBefore, triedOn = [], mailedAt }: OutboxEntry,
  host: string | undefined,
  now: number,
): boolean {
  // A time beyond the longest retry delay was set before the clock was set back.
  if (notBefore <= now || notBefore > now + MAX_DELAY_MS) return true;
  const isUnclaimed = notBefore > now + CLAIM_MS + MAX_CLOCK_SKEW_MS;
  return isUnclaimed && mailedAt === undefined && host !== undefined && !triedOn.includes(host);
}

function expiryOf({ claims = [] }: Notice): number {
  return claims.some(({ state }) => state === 'resolved') ? ALL_CLEAR_EXPIRY_MS : EXPIRY_MS;
}

function revokes(later: OutboxEntry, { target, notice }: OutboxEntry): boolean {
  const isRaised = ({ condition, subject }: Claim): boolean =>
    later.notice.claims?.some(
      (claim) => claim.state === 'present' && claim.condition === condition && claim.subject === subject,
    ) === true;
  return later.target === target && later.notice.at > notice.at && notice.claims?.some(isRaised) === true;
}
