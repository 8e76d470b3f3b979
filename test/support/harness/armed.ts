/**
 * Records the faults that a test arms, and which of them fire. A fault that never fires lets its test pass without
 * testing anything, so the tests' runners fail for one (test/README.md, “Armed faults”).
 */

import assert from 'node:assert/strict';

interface Armed {
  readonly what: string;
  hasFired: boolean;
}

let armed: Armed[] = [];

/** Records a fault that waits for something that ProxWarden does. Call the result when the fault fires. */
export function arm(what: string): () => void {
  const fault = { what, hasFired: false };
  armed.push(fault);
  return () => void (fault.hasFired = true);
}

/** Declares that the matching faults, which are already armed, need not fire. */
export function needNotFire(pattern: RegExp, reason: string): void {
  assert.notEqual(reason, '', `${pattern} needs a reason`);
  const others = armed.filter(({ what }) => !pattern.test(what));
  assert.ok(others.length < armed.length, `no armed fault matches ${pattern}`);
  armed = others;
}

/** Returns the faults that were armed since the last call. */
export function takeArmed(): readonly Armed[] {
  const taken = armed;
  armed = [];
  return taken;
}

/** Fails if a fault that was armed since the last call has not fired. */
export function assertFired(): void {
  const unfired = new Set(takeArmed().flatMap(({ what, hasFired }) => (hasFired ? [] : [what])));
  if (unfired.size > 0) assert.fail(`armed, but never fired: ${[...unfired].join('; ')}`);
}

/** The faults of random stories. One story need not meet a fault that it has drawn, but some story must. */
export class DrawnFaults {
  readonly #hasFired = new Map<string, boolean>();

  async play<T>(story: () => Promise<T>): Promise<T> {
    try {
      return await story();
    } finally {
      for (const { what, hasFired } of takeArmed()) {
        // Without its pattern, its step, and the numbers of its guest, node or moment.
        const kind = what.replace(/ \/.*|: .*/, '').replaceAll(/\d+[a-z]*/g, 'N');
        this.#hasFired.set(kind, hasFired || this.#hasFired.get(kind) === true);
      }
    }
  }

  assertEachKindFired(): void {
    const unfired = [...this.#hasFired].flatMap(([kind, hasFired]) => (hasFired ? [] : [kind]));
    if (unfired.length > 0) assert.fail(`drawn, but fired in no story: ${unfired.join('; ')}`);
  }
}
