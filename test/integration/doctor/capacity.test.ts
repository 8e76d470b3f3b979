/** Tests that predictions add up the memory and the restore times of all guests of a failed node. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { predictionRows } from '../../../lib/features/doctor/tell/consequences.ts';
import { restored } from '../../support/times/journals.ts';
import { crowded } from './crowd.ts';
import { unplugged } from './inject.ts';
import { runDoctor, type DoctorSetup } from './run-doctor.ts';

async function fates(plant: (setup: DoctorSetup) => void): Promise<Record<string, string>> {
  const { diagnosis } = await runDoctor(plant);
  return Object.fromEntries(
    diagnosis.consequences
      .filter(({ event, node }) => event === 'node-dies' && node === 'pve1')
      .map(({ container, outcome, back }) => [
        container,
        back === undefined ? outcome : `${outcome}, ${Math.round(back.ms / 60_000)} min`,
      ]),
  );
}

test('a node with memory for two guests takes two, in automatic and in manual failovers', async () => {
  const wanted = (outcome: string): Record<string, string> => ({
    ct1: outcome,
    ct4: outcome,
    ct5: 'blocked',
    ct6: 'blocked',
  });
  assert.deepEqual(await fates((p) => crowded(p, 2)), wanted('automatic'));
  const byHand = (p: DoctorSetup): void => {
    crowded(p, 2);
    p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '');
  };
  assert.deepEqual(await fates(byHand), wanted('by-hand'));
});

test('the downtime of a confirmed failover includes the time until the alert, but not the response', async () => {
  const { diagnosis, facts } = await runDoctor((p) => {
    crowded(p, 9);
    p.journals.push(restored('other', 0.5));
    p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '');
  });
  const failure = diagnosis.consequences.filter(
    ({ event, container }) => event === 'node-dies' && container === 'ct1',
  );
  const [row] = predictionRows(failure, facts.observation.at);
  assert.match(row?.back ?? '', / in about 5 min 30 s, plus your response time$/);
});

test('predicts downtimes from measured restores, which run one after the other', async () => {
  const found = await fates((p) => {
    crowded(p, 9);
    // A restore from a slow NAS.
    p.journals.push(restored('other', 0.5));
  });
  assert.deepEqual(found, {
    ct1: 'automatic, 5 min',
    ct4: 'automatic, 7 min',
    ct5: 'automatic, 9 min',
    ct6: 'automatic, 11 min',
  });
});
