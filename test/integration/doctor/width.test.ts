/** The output of `doctor` fits a terminal of 80 columns. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { doctorReport } from '../../../lib/features/doctor/tell/doctor.ts';
import { small } from './inject.ts';
import { runDoctor } from './run-doctor.ts';

test('a long subject name does not push its summary past 80 columns', async () => {
  const { diagnosis, facts } = await runDoctor(small);
  const name = 'https://pve1.datacenter.example.org:8006';
  const lines = diagnosis.lines.map((line) => (line.kind === 'endpoint' ? { ...line, name } : line));
  const report = doctorReport({ ...diagnosis, lines, findings: [] }, 80, facts.at);
  assert.ok(report.includes(name));
  assert.deepEqual(
    report.split('\n').filter((line) => line.length > 80),
    [],
  );
});
