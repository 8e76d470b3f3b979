/** `onboot-unguarded` recommends `init --pair` only where that command can help. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visit, type Patient } from './clinic.ts';
import { rights, yaml } from './plants.ts';
import { twins } from './twins.ts';

async function adviceFor(plant: (patient: Patient) => void): Promise<string> {
  const { diagnosis } = await visit(plant);
  const found = diagnosis.findings.find(({ id, level }) => id === 'onboot-unguarded' && level === 'fail');
  assert.ok(found?.fix != null);
  return found.fix;
}

test('two stand-alone nodes are advised to run init --pair', async () => {
  const advice = await adviceFor((patient) => {
    twins(patient);
    yaml(patient, ', returnRisk: accepted', '');
  });
  assert.match(advice, /`proxwarden init --pair automatic`.*`proxwarden init --pair manual`/);
});

test('a cluster is not advised to run init --pair', async () => {
  assert.doesNotMatch(await adviceFor((patient) => rights(patient, '/', () => ['Sys.Audit'])), /--pair/);
});
