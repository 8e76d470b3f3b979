import assert from 'node:assert/strict';
import { test } from 'node:test';
import { entry } from './inject.ts';
import { runDoctor } from './run-doctor.ts';

const MINUTE = 60_000;

test('a home node that just recovered is an automatic target after a node failure, and a manual one after a service failure', async () => {
  const at = Date.UTC(2026, 10, 22, 12) - MINUTE;
  // ct1 is on pve1, and its only target is pve2.
  const { diagnosis } = await runDoctor((setup) => {
    entry(setup, 'ct1', 'home: pve2');
    setup.state.returned = { 'home/pve2': { at, outageAt: at } };
  });
  const of = (event: string) => {
    const found = diagnosis.consequences.find(
      (consequence) => consequence.container === 'ct1' && consequence.event === event,
    );
    return [found?.outcome, found?.commands];
  };
  assert.deepEqual(of('node-dies'), ['automatic', []]);
  assert.deepEqual(of('service-dies'), ['by-hand', ['proxwarden failover ct1']]);
});
