/** `doctor` and `audit` state the risk of a boot with outdated configs, and never promise more than was verified. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bootRisks } from '../../../lib/features/doctor/tell/audit/model.ts';
import { small, withHoldOn, yaml } from './inject.ts';
import { runDoctor, type DoctorSetup } from './run-doctor.ts';

async function risksOf(plant?: (setup: DoctorSetup) => void) {
  const { findings, lines } = (await runDoctor(plant)).diagnosis;
  assert.deepEqual(
    findings.filter(({ level }) => level !== 'note'),
    [],
    'the exit code stays 0',
  );
  return {
    ids: findings.map(({ id }) => id),
    audit: bootRisks(findings),
    safe: lines.flatMap(({ name, summary }) => (summary.includes('no split-brain risk') ? [name] : [])),
  };
}

test('the boot hold is not verified without a root shell', async () => {
  const { ids, audit, safe } = await risksOf();
  assert.deepEqual([ids, safe], [['boot-hold-unverified'], []]);
  assert.match(audit[0]?.text ?? '', /^cannot verify the boot hold/);
  assert.deepEqual(audit[0]?.commands, ['proxwarden init --boot-hold --print']);
});

test('a root shell finds the nodes that lack the boot hold', async () => {
  const { ids, audit, safe } = await risksOf(withHoldOn('pve1', 'pve3', 'pve4', 'pve5', 'pve6', 'pve7'));
  assert.deepEqual([ids, safe], [['boot-hold-missing'], ['ct1', 'ct3', 'ct4', 'ct5', 'ct6', 'ct7']]);
  assert.match(audit[0]?.text ?? '', /missing or outdated on pve2:/);
  assert.deepEqual(audit[0]?.commands, ['proxwarden init --boot-hold']);
});

test('with a QDevice the boot hold does not remove the risk', async () => {
  const { ids, audit, safe } = await risksOf((setup) => {
    small(setup, { host: '10.0.0.9' });
    withHoldOn('pve1', 'pve2')(setup);
  });
  assert.deepEqual([ids, safe, audit.length], [['boot-qdevice'], [], 1]);
});

test('guests that only ProxWarden starts need no boot hold', async () => {
  const { audit } = await risksOf((setup) =>
    yaml(setup, / {4}vmid: \d+\n/g, '$&    failover: { autostart: proxwarden }\n'),
  );
  assert.deepEqual(audit, []);
});
