/** The gap between backups is measured where nothing has been pruned, and is a finding only while it lasts. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withFrequentJob } from './frequent.ts';
import { small } from './inject.ts';
import { runDoctor } from './run-doctor.ts';

async function measured(setup: Parameters<typeof withFrequentJob>[1]) {
  const { diagnosis } = await runDoctor((doctorSetup) => {
    small(doctorSetup, { host: '10.0.0.9' });
    withFrequentJob(doctorSetup, setup);
  });
  const { measuredGapMs = NaN, worstLossMs = NaN } =
    diagnosis.consequences.find(({ event }) => event === 'node-dies') ?? {};
  const finding = diagnosis.findings.find(({ id }) => id === 'backup-gap');
  return { minutes: [measuredGapMs, worstLossMs].map((ms) => Math.round(ms / 60_000)), finding };
}

test('gaps that pruning has left are not measured', async () => {
  const ages = [...Array.from({ length: 12 }, (_, run) => 2 + run * 5), 65, 125];
  assert.deepEqual(await measured({ ages }), { minutes: [5, 5], finding: undefined });
});

test('a pause that has ended counts toward the data loss, and is no finding', async () => {
  assert.deepEqual(await measured({ ages: [2, 7, 12, 52, 57] }), { minutes: [40, 40], finding: undefined });
});

test('runs that take too long are a finding, although the newest backup is recent', async () => {
  const { finding } = await measured({ ages: [2, 22, 42, 62] });
  assert.equal(finding?.text, 'the gap between backups of ct1 and ct2 has grown from 5 min to 20 min');
});

test('a disabled five-minute job is a finding, although the nightly job covers the guests', async () => {
  const { finding } = await measured({ ages: [30], job: { enabled: false } });
  assert.deepEqual(finding?.commands, ['pvesh set /cluster/backup/proxwarden-frequent --enabled 1']);
});
