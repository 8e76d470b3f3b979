import assert from 'node:assert/strict';
import { test } from 'node:test';
import { needsAlert } from '../../../lib/features/doctor/decide/alerted-findings.ts';
import { earlyWarnings } from '../../../lib/features/doctor/decide/early-warnings.ts';
import type { DoctorFinding } from '../../../lib/features/doctor/decide/facts.ts';

const certificate = (name: string): DoctorFinding => ({
  id: 'tls-expires',
  level: 'warn',
  cluster: 'home',
  kind: 'endpoint',
  name,
  text: 'its certificate expires in 9 d',
  fix: 'on that node:',
  commands: ['pvecm updatecerts --force'],
});

test('an early warning names its subject and the command, and groups certificates that expire together', () => {
  const findings = [certificate('pve1'), certificate('pve2')];
  assert.deepEqual(
    earlyWarnings(
      { guests: {}, clusters: {} },
      { containers: {}, recentRuns: [] },
      { consequences: [], findings },
    ),
    [
      {
        key: 'tls-expires home',
        title: 'pve1 and pve2: its certificate expires in 9 d',
        text: '',
        next: 'pve1 and pve2: on that node: `pvecm updatecerts --force`',
      },
    ],
  );
});

test('a failure alerts unless it is excluded, or a prediction reports it', () => {
  const alerts = (
    id: DoctorFinding['id'],
    blocked: Parameters<typeof needsAlert>[1] = [],
    hours: number[] = [],
  ): boolean =>
    needsAlert({ ...certificate('pve1'), id, level: 'fail' }, blocked, {
      containers: {},
      recentRuns: hours.map((hour) => hour * 3_600_000),
    });
  assert.ok(alerts('clock-off'));
  assert.ok(!alerts('token-refused'));
  assert.ok(alerts('storage-full', [{ container: 'web', key: 'proof' }]));
  assert.ok(!alerts('storage-full', [{ container: 'web', key: 'backup' }]));
  assert.ok(alerts('cron-rare', [], [1, 2, 3, 4, 5]));
  assert.ok(!alerts('cron-rare', [], [1, 2, 30]));
});
