/**
 * Records the faults that a test arms, and which of them fire. A fault that never fires lets its test pass without
 * testing anything, so the tests' runners fail for one (test/README.md, “Armed faults”).
 */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { groupBy } from '../../../lib/util/lists.ts';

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

/** If fewer faults than this are due to fire, chance alone may explain a shortfall. */
const FEWEST_DUE = 5;

/** The faults of random stories. One story need not meet a fault that it has drawn, but enough stories must. */
export class DrawnFaults {
  readonly #faults: Armed[] = [];
  readonly #areChosen: boolean;

  /** `areChosen`: the stories were picked for their faults, so each of those must fire, as in any other test. */
  constructor({ areChosen = false } = {}) {
    this.#areChosen = areChosen;
  }

  /** Counts the faults that the story arms. Those that were armed before it must still fire. */
  async play<T>(story: () => Promise<T>): Promise<T> {
    if (this.#areChosen) return story();
    const earlier = takeArmed();
    try {
      return await story();
    } finally {
      this.#faults.push(...armed);
      armed = [...earlier];
    }
  }

  /** For new seeds. Reports how many faults have met nothing, and fails if less than `share` have fired. */
  assertEnoughFired(t: Pick<TestContext, 'diagnostic'>, share = 1 / 4): void {
    const drawn = this.#faults.length;
    const fired = this.#faults.filter(({ hasFired }) => hasFired).length;
    const summary = `${fired} of ${drawn} drawn faults have fired`;
    if (drawn > 0) t.diagnostic(summary);
    assert.ok(share * drawn < FEWEST_DUE || fired >= share * drawn, `only ${summary}`);
  }

  /** For the seeds of every run, which were picked so that each kind fires in some story. */
  assertEachKindFired(): void {
    // Without its pattern, its step, and the numbers of its guest, node or moment.
    const kinds = groupBy(this.#faults, ({ what }) =>
      what.replace(/ \/.*|: .*/, '').replaceAll(/\d+[a-z]*/g, 'N'),
    );
    const unfired = [...kinds].flatMap(([kind, all]) => (all.some(({ hasFired }) => hasFired) ? [] : [kind]));
    if (unfired.length > 0) assert.fail(`drawn, but fired in no story: ${unfired.join('; ')}`);
  }
}
