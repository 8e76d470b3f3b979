/**
 * Random stories have two kinds of rules. Those about safety must hold with any seed. Those about wording may fail in a
 * few new stories, since some rare overlap of faults always has an awkward message.
 */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';

const MAX_RATE = 0.02;

export class WordingRate {
  #stories = 0;
  readonly #failures: string[] = [];

  /** Counts a story. `report` describes its violations. */
  count(hasFailed: boolean, report: () => string): void {
    this.#stories += 1;
    if (hasFailed) this.#failures.push(report());
  }

  /** Prints the rate. Among fewer than 50 stories, such as those of every run or a replayed one, none may fail. */
  assertLow(t: Pick<TestContext, 'diagnostic'>): void {
    const { length } = this.#failures;
    const rate = length / Math.max(this.#stories, 1);
    const summary = `the wording fails in ${length} of ${this.#stories} stories (${(rate * 100).toFixed(1)}%)`;
    const report = [summary, ...this.#failures].join('\n\n');
    t.diagnostic(rate <= MAX_RATE ? report : summary);
    assert.ok(rate <= MAX_RATE, report);
  }
}
