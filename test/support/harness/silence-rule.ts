/** Invariant 17: compares the notifications with the lab's true state. It reads nothing that ProxWarden has stored. */

import type { RunningCopy } from '../../../lib/lab/types.ts';
import { isDrillVmid } from '../../../lib/model/copies/drill.ts';
import type { Stage } from './stage.ts';

export interface Notification {
  readonly at: number;
  readonly title: string;
  readonly text: string;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** The values that apply to the inventory of `init`. */
const POLL_MS = 10_000;
const GRACE_MS = 2 * MINUTE_MS;
const REBOOT_GRACE_MS = 15 * MINUTE_MS;
const MAX_AGE_MS = 26 * HOUR_MS;
const UNPROTECTED = /would not be failed over|would not survive a node failure|would stay down/;
const ALL_CLEAR = /\b(resolved|healthy|working normally)\b/i;

/** Something that the owner must be notified of. */
interface Trouble {
  readonly guest: string;
  readonly what: string;
  /** Notifications count from this time. */
  readonly from: number;
  /** What a notification must contain, besides the guest's name. */
  readonly words: RegExp;
  readonly withinMs: number;
}

export function names(text: string, name: string): boolean {
  return new RegExp(`\\b${name}\\b`).test(text);
}

export class SilenceRule {
  /** The guests that the owner has stopped, or that a pause or maintenance covers. */
  readonly excused = new Set<string>();
  readonly #stage: Stage;
  readonly #guests: readonly string[];
  readonly #inbox: readonly Notification[];
  /** `since`: the first check that found it. */
  #troubles: (Trouble & { readonly since: number })[] = [];
  #checkedAt: number;
  #resumedAt = 0;
  #rebootGraceEnd = 0;

  constructor(stage: Stage, guests: readonly string[], inbox: readonly Notification[]) {
    this.#stage = stage;
    this.#guests = guests;
    this.#inbox = inbox;
    this.#checkedAt = stage.clock.now();
  }

  /** A node has been shut down, or has booted. */
  startRebootGrace(): void {
    this.#rebootGraceEnd = this.#stage.clock.now() + REBOOT_GRACE_MS;
  }

  /** The copy of a guest that provides its services. */
  serving(guest: string): RunningCopy | undefined {
    return this.#stage.labs
      .running()
      .find((c) => c.hostname === guest && !isDrillVmid(c.vmid) && c.services.every(({ up }) => up));
  }

  /** Call this every ten seconds while the service runs. */
  violations(): string[] {
    const now = this.#stage.clock.now();
    this.#troubles = this.#guests
      .filter((guest) => !this.excused.has(guest))
      .flatMap((guest) => this.#troublesOf(guest))
      .map((found) => {
        const known = this.#troubles.find(({ guest, what }) => guest === found.guest && what === found.what);
        return known ?? { ...found, since: now };
      });
    // A story skips hours, after which the service needs its minute to report what it would have found meanwhile.
    if (now - this.#checkedAt > MINUTE_MS) this.#resumedAt = now - POLL_MS;
    this.#checkedAt = now;
    return this.#troubles.flatMap((trouble) => {
      const { guest, what, from, since, words, withinMs } = trouble;
      const isNamed = this.#inbox.some(
        ({ at, title, text }) =>
          at >= from && names(`${title} ${text}`, guest) && words.test(`${title} ${text}`),
      );
      const isLate =
        now >= Math.max(since + withinMs, this.#rebootGraceEnd + 5 * MINUTE_MS, this.#resumedAt + MINUTE_MS);
      return [
        ...(isLate && !isNamed ? [`17: ${guest} ${what}, and no notification reports that`] : []),
        ...this.#inbox
          .filter(({ at, title }) => at > since + POLL_MS && this.#clears(title, trouble))
          .map(({ title }) => `17: "${title}" was sent while ${guest} ${what}`),
      ];
    });
  }

  /** Whether a title gives the all-clear for this trouble or for everything, and not only for something else. */
  #clears(title: string, { guest, words }: Trouble): boolean {
    const subjects = [...this.#guests, ...this.#stage.network.nodes.values()];
    return title
      .split('; ')
      .filter((part) => ALL_CLEAR.test(part))
      .some((part) => (names(part, guest) ? words.test(part) : !subjects.some((one) => names(part, one))));
  }

  #troublesOf(guest: string): Trouble[] {
    const { labs, clock } = this.#stage;
    const copy = this.serving(guest);
    const from = this.#checkedAt;
    if (copy === undefined)
      return [{ guest, what: 'is down', from, words: /./, withinMs: GRACE_MS + 5 * MINUTE_MS - POLL_MS }];
    const found: Pick<Trouble, 'what' | 'from' | 'words'>[] = [];
    const nodes = labs.all.flatMap((lab) => lab.nodeStatus());
    const targets = nodes.filter(({ name, power }) => name !== copy.node && power === 'on');
    const archives = labs.all
      .flatMap((lab) => lab.storages.archives)
      .filter(({ vmid, unfinished }) => vmid === copy.vmid && !unfinished);
    const newest = Math.max(...archives.map(({ at }) => at));
    // A warning may come before the backup is too old, but the report of a failover is no such warning.
    if (Number.isFinite(newest) && clock.now() - newest > MAX_AGE_MS)
      found.push({ what: 'has no recent backup', from: newest + HOUR_MS, words: /backup|backed up/ });
    if (!Number.isFinite(newest)) found.push({ what: 'has no backup', from, words: /backup|backed up/ });
    // Two cluster nodes without a QDevice get this warning on their first day, and it is never withdrawn.
    const { spec } = labs.main;
    const warning = {
      from: spec.nodes.length === 2 && spec.qdevice === undefined ? 0 : from,
      words: UNPROTECTED,
    };
    // The last of two nodes can be given quorum, but not the last of three.
    if (2 * targets.length < nodes.length) found.push({ what: 'has no node to move to', ...warning });
    else if (targets.every(({ name }) => this.#isFull(name)))
      found.push({ what: 'fits on no other node', ...warning });
    return found.map((one) => ({ ...one, guest, withinMs: 24 * HOUR_MS }));
  }

  #isFull(node: string): boolean {
    const { spec, storages } = this.#stage.labs.of(node);
    return spec.storages.every(
      ({ id, content }) => !content.includes('rootdir') || storages.isFull(id, node),
    );
  }
}
