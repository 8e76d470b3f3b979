import assert from 'node:assert/strict';
import { test } from 'node:test';
import { arm, assertFired, DrawnFaults } from '../support/harness/armed.ts';

/** Plays `count` stories with one fault each, which fires in the first `fired`. Returns the report. */
async function reportOf(count: number, fired: number): Promise<string[]> {
  const drawn = new DrawnFaults();
  for (let n = 0; n < count; n += 1)
    await drawn.play(() => {
      const fire = arm('a full disk');
      if (n < fired) fire();
      return Promise.resolve();
    });
  const report: string[] = [];
  drawn.assertEnoughFired({ diagnostic: (line) => void report.push(line) });
  return report;
}

test('a drawn fault that meets nothing is counted', async () => {
  assert.deepEqual(await reportOf(1, 0), ['0 of 1 drawn faults have fired']);
  assert.deepEqual(await reportOf(40, 10), ['10 of 40 drawn faults have fired']);
});

test('a generator fails if too few of its faults fire', () =>
  assert.rejects(reportOf(40, 9), /only 9 of 40/));

test('a chosen fault must fire', async () => {
  await new DrawnFaults({ areChosen: true }).play(() => Promise.resolve(arm('a failing hook')));
  assert.throws(assertFired, /never fired: a failing hook$/);
});

test('a fault that was armed before a drawn story must still fire', async () => {
  arm('a failing hook');
  await new DrawnFaults().play(() => Promise.resolve(arm('a full disk')));
  assert.throws(assertFired, /never fired: a failing hook$/);
});
