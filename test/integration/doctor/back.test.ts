import assert from 'node:assert/strict';
import { test } from 'node:test';
import { restored } from '../../support/times/journals.ts';
import { yaml } from './inject.ts';
import { runDoctor } from './run-doctor.ts';

/** Predicted milliseconds from the node failure until ct1 responds. */
async function back(everyMs?: number): Promise<number> {
  const { diagnosis } = await runDoctor((setup) => {
    yaml(setup, 'defaults:', 'defaults:\n  interval: 10s\n  nodeGrace: 20s');
    setup.journals.push(restored('other', 0.5));
    // One run a minute is enough if polls cover the time in between.
    setup.state.recentRuns = [3, 2, 1, 0].map((ago) => Date.UTC(2026, 10, 22, 12) - ago * 60_000);
    if (everyMs !== undefined) setup.state.everyMs = everyMs;
  });
  return (
    diagnosis.consequences.find(({ container, event }) => container === 'ct1' && event === 'node-dies')?.back
      ?.ms ?? 0
  );
}

test('polls between runs shorten the predicted downtime', async () => {
  assert.equal((await back()) - (await back(10_000)), 150_000);
});
