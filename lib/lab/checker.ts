import { groupBy } from '../util/lists.ts';
import type { Core } from './core.ts';
import type { Violation } from './types.ts';

/** A copy as the checker sees it. */
export interface CheckedCopy {
  readonly node: string;
  readonly vmid: number;
  /** CT or VM. */
  readonly word: string;
  readonly hostname: string;
  readonly identity: string;
  /** The copy's link is down or the copy is paused, so it cannot cause a conflict. */
  readonly isolated: boolean;
}

type Place = Pick<CheckedCopy, 'node' | 'vmid'>;

/**
 * How long after `startall` requests a start the start is still attributed to it. The HA manager takes about ten
 * seconds, and the mount after a power cut 43.
 */
const AUTOSTART_MS = 75_000;

/** Detects split-brain: two copies of one guest running at the same time. Labs that share a guest share a checker. */
export class Checker {
  readonly violations: Violation[] = [];
  readonly #core: Core;
  /** The running copies of each lab. */
  readonly #copies = new Map<object, readonly CheckedCopy[]>();
  /** The current overlaps, each with its index in `violations`. */
  readonly #overlaps = new Map<string, number>();

  /**
   * The starts that nodes requested at boot, by node and vmid. `outdated`: requested without a boot hold, from a
   * config database that lacks the autostart block.
   */
  readonly #asked = new Map<string, { readonly at: number; readonly outdated: boolean }>();
  /** How each running copy was started, by node and vmid, in start order. */
  readonly #started = new Map<string, 'outdated-boot' | 'boot' | 'other'>();

  constructor(core: Core) {
    this.#core = core;
  }

  /** The running copies that have a network link. */
  get connected(): CheckedCopy[] {
    return [...this.#copies.values()].flat().filter(({ isolated }) => !isolated);
  }

  /** Records that a node is about to start a guest at boot. */
  autostarts(place: Place, { outdated }: { readonly outdated: boolean }): void {
    this.#asked.set(keyOf(place), { at: this.#core.now(), outdated });
  }

  /** Checks all running copies of a lab. Call it after every change. */
  check(lab: object, running: readonly CheckedCopy[]): void {
    this.#copies.set(lab, running);
    this.#noteStarts([...this.#copies.values()].flat());
    const groups = groupBy(this.connected, ({ identity }) => identity);
    const overlaps = new Set<string>();
    for (const [identity, group] of groups) {
      if (group.length < 2) continue;
      const names = group.map((copy) => `${copy.word} ${copy.vmid} on ${copy.node}`).toSorted();
      const key = `${identity} ${names.join()}`;
      overlaps.add(key);
      if (this.#overlaps.has(key)) continue;
      this.#overlaps.set(key, this.violations.length);
      const text = `two copies of ${group[0]?.hostname ?? ''} (${identity}) run together: ${names.join(' and ')}`;
      const outdatedBoot = this.#isOutdatedBoot(group);
      this.violations.push({ at: this.#core.now(), rule: 'never-two', text, outdatedBoot, until: null });
      this.#core.event(`VIOLATION${outdatedBoot ? ' after an outdated boot' : ''}: ${text}`);
    }
    for (const [key, index] of this.#overlaps) {
      const violation = this.violations[index];
      if (overlaps.has(key) || violation === undefined) continue;
      this.violations[index] = { ...violation, until: this.#core.now() };
      this.#overlaps.delete(key);
    }
  }

  #noteStarts(copies: readonly CheckedCopy[]): void {
    const running = new Set(copies.map(keyOf));
    for (const key of this.#started.keys()) if (!running.has(key)) this.#started.delete(key);
    for (const key of running) {
      if (this.#started.has(key)) continue;
      const asked = this.#asked.get(key);
      this.#asked.delete(key);
      const atBoot = asked !== undefined && this.#core.since(asked.at) <= AUTOSTART_MS;
      this.#started.set(key, atBoot ? (asked.outdated ? 'outdated-boot' : 'boot') : 'other');
    }
  }

  /** Whether an outdated node started one of the copies, and all but the first were started at boot. */
  #isOutdatedBoot(group: readonly CheckedCopy[]): boolean {
    const keys = new Set(group.map(keyOf));
    const starts = [...this.#started].flatMap(([key, how]) => (keys.has(key) ? [how] : []));
    return starts.includes('outdated-boot') && !starts.slice(1).includes('other');
  }
}

function keyOf({ node, vmid }: Place): string {
  return `${node}/${vmid}`;
}
