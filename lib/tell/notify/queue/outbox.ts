/**
 * outbox.json holds undelivered messages, so that they survive a crash or a network outage. Delivery is at least once:
 * if a run is killed between sending a message and recording that, the message is sent again.
 */

import { join } from 'node:path';
import * as z from 'zod';
import type { NotifyTarget } from '../../../model/inventory/notify.ts';
import { MAX_CLOCK_SKEW_MS } from '../../../model/state/clock-skew.ts';
import { DurableJson } from '../../../state/directory/durable.ts';
import type { StateLocation } from '../../../state/directory/location.ts';
import { createSpareDir } from '../../../state/directory/spare.ts';
import { withReentrantLock } from '../../../state/lock/lock.ts';
import type { Clock } from '../../../util/clock.ts';
import { isOnClusterFs } from '../../../util/cluster-files.ts';
import { StateError } from '../../../util/errors.ts';
import { DAY_MS } from '../../../util/units.ts';
import { Holds, Notice } from '../facts/notices.ts';
import { bundle } from './bundling.ts';
import { isRationed, SentTitles, withSent } from './rationing.ts';

/** A run has this long to send a message. After that another run may try. */
const CLAIM_MS = 60_000;
const RETRY_DELAYS_MS = [60_000, 120_000, 300_000];
/** Undelivered messages expire after this time. */
const EXPIRY_MS = 3 * DAY_MS;
/** The queue limit per target. Beyond it the oldest messages are dropped, the least urgent first. */
const MAX_QUEUED = 100;
const MAX_KEYS = 400;
const MAX_ENTRIES = 10_000;

const Entry = z.object({
  target: z.string(),
  notice: Notice,
  attempts: z.number().int(),
  /** The earliest time of the next attempt. During delivery: when the claim expires. */
  notBefore: z.number(),
  /** Why the last attempt failed; null if there was none. */
  failure: z.string().nullable(),
  /** The hosts that have tried. */
  triedOn: z.array(z.string()).optional(),
  /** By host: when its Postfix accepted the message, which it has yet to deliver. */
  mailedAt: z.record(z.string(), z.number()).optional(),
  /** Why another target of Proxmox VE did not get the message that waits there. */
  failedBesideMail: z.string().optional(),
  /** The digests of the parts of its message that have arrived (continued.ts), or the recipients of its mail. */
  delivered: z.array(z.string()).optional(),
});
export type OutboxEntry = z.infer<typeof Entry>;

const Outbox = z.object({
  version: z.literal(1),
  // Counted first: the errors of 300,000 invalid entries would fill the memory.
  waiting: z.array(z.unknown()).max(MAX_ENTRIES).pipe(z.array(Entry)),
  /** Keys of the notices that were added, newest last. */
  known: z.array(z.string()),
  sent: SentTitles.optional(),
  holds: Holds.optional(),
});
type Outbox = z.infer<typeof Outbox>;

export interface OutboxStore {
  readonly dir: string;
  /** False until the first notice is added. */
  exists(): boolean;
  /** All queued messages. Throws FailedError if the file cannot be trusted. */
  waiting(): readonly OutboxEntry[];
  /** Those of the last day's messages. */
  holds(): Holds;
  /** Queues notices durably for each subscribed target, skipping known ones. */
  add(notices: readonly Notice[], targets: readonly NotifyTarget[]): void;
  /**
   * Claims the due messages for a minute, so that no other run sends them. Drops messages for removed targets.
   * `isOpen`: whether a notice waits for the rest of its event. `only`: the targets whose messages are claimed.
   */
  take(
    targets: readonly NotifyTarget[],
    isOpen?: (notice: Notice) => boolean,
    only?: readonly NotifyTarget[],
    host?: string,
  ): readonly OutboxEntry[];
  /** Records the result of claimed messages: null if sent, otherwise the error. Returns the abandoned messages. */
  settle(
    taken: readonly OutboxEntry[],
    failure: string | null,
    progress?: Pick<OutboxEntry, 'mailedAt' | 'failedBesideMail' | 'delivered'> & Pick<Outbox, 'holds'>,
  ): readonly OutboxEntry[];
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
  const read = (): Outbox => file.read() ?? { version: 1, waiting: [], known: [] };
  const change = <T>(mutate: (outbox: Outbox) => T): T =>
    withReentrantLock(dir, { clock }, (assertHeld) => {
      const outbox = read();
      const before = JSON.stringify(outbox);
      const result = mutate(outbox);
      if (JSON.stringify(outbox) !== before) file.write(outbox, assertHeld);
      return result;
    });
  const same = (a: OutboxEntry) => (b: OutboxEntry) => a.target === b.target && a.notice.key === b.notice.key;

  return {
    dir,
    exists: () => file.read() !== null,
    waiting: () => read().waiting,
    holds: () => read().holds ?? {},
    add(notices, targets) {
      if (notices.length === 0) return;
      // Each run offers the notices of the last day's journals again, which needs neither the lock nor a write.
      const { known } = read();
      if (notices.every(({ key, outage = key }) => known.includes(key) && known.includes(outage))) return;
      change((outbox) => {
        for (const given of notices) {
          const notice: Notice = outbox.known.includes(given.repeats ?? '')
            ? { ...given, follows: 'failover' }
            : given;
          const { key, outage = key } = notice;
          const isKnown = outbox.known.includes(key) || outbox.known.includes(outage);
          outbox.known.push(...[...new Set([key, outage])].filter((id) => !outbox.known.includes(id)));
          if (isKnown) continue;
          for (const { name, topics } of targets)
            if (wants(topics, notice))
              outbox.waiting.push({ target: name, notice, attempts: 0, notBefore: 0, failure: null });
        }
        outbox.known.splice(0, Math.max(0, outbox.known.length - MAX_KEYS));
        for (const { name } of targets) outbox.waiting = withoutTooMany(outbox.waiting, name);
      });
    },
    take(targets, isOpen = () => false, only = targets, host) {
      const now = clock.now();
      const names = new Set(targets.map((target) => target.name));
      // Most runs have nothing to send, and need neither the lock nor a write.
      if (read().waiting.length === 0) return [];
      return change((outbox) => {
        outbox.waiting = outbox.waiting.filter((entry) => names.has(entry.target));
        const due = outbox.waiting.filter((entry) => isDue(entry, host, now));
        return only.flatMap((target) => {
          const { send, drop } = bundle(
            target,
            due.filter((entry) => entry.target === target.name),
            isOpen,
          );
          outbox.waiting = outbox.waiting.filter((entry) => !drop.includes(entry));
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
    settle(taken, failure, { mailedAt, holds = {}, ...progress } = {}) {
      if (taken.length === 0) return [];
      const now = clock.now();
      return change((outbox) => {
        const lost: OutboxEntry[] = [];
        const recent = Object.entries({ ...outbox.holds, ...holds }).filter(
          ([, { until }]) => until > now - DAY_MS,
        );
        outbox.holds = recent.length === 0 ? undefined : Object.fromEntries(recent);
        outbox.waiting = outbox.waiting.filter((entry) => {
          if (!taken.some(same(entry))) return true;
          if (failure === null) return false;
          entry.failure = failure;
          Object.assign(entry, progress, mailedAt && { mailedAt: { ...entry.mailedAt, ...mailedAt } });
          entry.notBefore = now + (RETRY_DELAYS_MS[entry.attempts] ?? RETRY_DELAYS_MS.at(-1) ?? 0);
          entry.attempts += 1;
          if (now - entry.notice.at < EXPIRY_MS) return true;
          lost.push(entry);
          return false;
        });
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
  if (notBefore <= now || notBefore > now + (RETRY_DELAYS_MS.at(-1) ?? 0)) return true;
  const isUnclaimed = notBefore > now + CLAIM_MS + MAX_CLOCK_SKEW_MS;
  return isUnclaimed && mailedAt === undefined && host !== undefined && !triedOn.includes(host);
}

function wants(topics: NotifyTarget['topics'], { topic, unless, toAll }: Notice): boolean {
  if (topic === 'test' || toAll === true) return true;
  return topics.includes(topic) && (unless === undefined || !topics.includes(unless));
}

function withoutTooMany(waiting: readonly OutboxEntry[], target: string): OutboxEntry[] {
  const own = waiting.filter((entry) => entry.target === target);
  while (own.length > MAX_QUEUED)
    own.splice(
      Math.max(
        own.findIndex(({ notice }) => notice.urgency === 'info'),
        0,
      ),
      1,
    );
  const kept = new Set(own);
  return waiting.filter((entry) => entry.target !== target || kept.has(entry));
}
