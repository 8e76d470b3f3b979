/**
 * Sends every recorded request of the real cluster for which the lab has an endpoint to a lab in the same state. Status,
 * reason phrase and body must be equal, apart from times, pids, sizes and the like. Requests that are left out are listed in
 * replay-parts.ts with their reasons, and counted in the output.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { count } from '../../support/contract/count.ts';
import { recordingFiles, recorded } from './recordings.ts';
import { LEFT_OUT, PARTS } from './replay-parts.ts';
import { Replay } from './replay.ts';

const total = { equal: 0, entries: 0 };
const reasons = new Map<string, number>();

function notApplicable(reason: string, times: number): void {
  reasons.set(reason, (reasons.get(reason) ?? 0) + times);
}

for (const [name, part] of Object.entries(PARTS))
  test(`the lab responds as the real cluster did: ${name} (${part.files.join(', ')})`, async (t) => {
    const outcomes = await new Replay(part).run();
    const equal = outcomes.filter((outcome) => outcome.result === 'equal').length;
    for (const outcome of outcomes) if (outcome.result === 'skipped') notApplicable(outcome.detail, 1);
    total.equal += equal;
    total.entries += outcomes.length;
    t.diagnostic(`${equal} of ${outcomes.length} entries match`);
    const different = outcomes.filter((outcome) => outcome.result === 'different');
    assert.ok(equal > 0, 'nothing was compared');
    assert.deepEqual(
      different.map((outcome) => outcome.where + outcome.detail),
      [],
    );
  });

test('every recording is either replayed or skipped with a reason', (t) => {
  const replayed = new Set(Object.values(PARTS).flatMap((part) => part.files));
  for (const file of recordingFiles()) {
    const why = LEFT_OUT[file];
    assert.notEqual(
      replayed.has(file),
      why !== undefined,
      `${file} must be either replayed or listed in LEFT_OUT`,
    );
    if (why !== undefined) {
      notApplicable(why, recorded(file).length);
      total.entries += recorded(file).length;
    }
  }
  const left = [...reasons.values()].reduce((sum, times) => sum + times, 0);
  count(t, `Lab: ${total.equal} of ${total.entries} recorded entries match on replay; ${left} were skipped:`);
  for (const [reason, times] of [...reasons].toSorted((a, b) => b[1] - a[1]))
    count(t, `  ${times} ${reason}`);
  assert.equal(total.equal + left, total.entries);
});
