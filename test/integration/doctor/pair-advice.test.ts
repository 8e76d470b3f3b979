/** `onboot-unguarded` recommends `init --pair` only where that command can help. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rights, yaml } from './inject.ts';
import { runDoctor, type DoctorSetup } from './run-doctor.ts';
import { twins } from './twins.ts';

async function adviceFor(plant: (setup: DoctorSetup) => void): Promise<string> {
  const { diagnosis } = await runDoctor(plant);
  const found = diagnosis.findings.find(({ id, level }) => id === 'onboot-unguarded' && level === 'fail');
  assert.ok(found?.fix != null);
  return found.fix;
}

test('two stand-alone nodes are advised to run init --pair', async () => {
  const advice = await adviceFor((setup) => {
    twins(setup);
    yaml(setup, ', returnRisk: accepted', '');
  });
  assert.match(advice, /`proxwarden init --pair automatic`.*`proxwarden init --pair manual`/);
});

test('a cluster is not advised to run init --pair', async () => {
  assert.doesNotMatch(await adviceFor((setup) => rights(setup, '/', () => ['Sys.Audit'])), /--pair/);
});
