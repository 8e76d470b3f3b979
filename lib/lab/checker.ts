import type { Core } from './core.ts';
import type { Violation } from './types.ts';
import { groupBy } from '../lists.ts';

/** A copy as the checker sees it. */
export interface CheckedCopy {
  readonly node: string;
  readonly vmid: number;
  /** CT or VM. */
  readonly word: string;
  readonly hostname: string;
  readonly identity: string;
  /** Its link is down or its guest is paused, so it can't disturb anybody. */
  readonly isolated: boolean;
}

/**
 * Watches for the one thing that must never happen: two copies of one container running at the same time. Labs that share a
 * container are watched together.
 */
export class Checker {
  readonly violations: Violation[] = [];
  readonly #core: Core;
  /** The running copies of each lab. */
  readonly #copies = new Map<object, readonly CheckedCopy[]>();
  /** The present overlaps, each with its index in the violations. */
  readonly #overlaps = new Map<string, number>();

  constructor(core: Core) {
    this.#core = core;
  }

  /** The running copies that have a network link. */
  get connected(): CheckedCopy[] {
    return [...this.#copies.values()].flat().filter(({ isolated }) => !isolated);
  }

  /** Checks all running copies of a lab. Call it after every change. */
  check(lab: object, running: readonly CheckedCopy[]): void {
    this.#copies.set(lab, running);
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
      this.violations.push({ at: this.#core.now(), rule: 'never-two', text, until: null });
      this.#core.event(`VIOLATION: ${text}`);
    }
    for (const [key, index] of this.#overlaps) {
      const violation = this.violations[index];
      if (overlaps.has(key) || violation === undefined) continue;
      this.violations[index] = { ...violation, until: this.#core.now() };
      this.#overlaps.delete(key);
    }
  }
}
