/** Injects no fault, each fault alone, and all faults together. Doctor must report exactly those faults. */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { BOOT_RISKS } from '../../../lib/features/doctor/decide/cluster/boot-hold.ts';
import { BOOT_PRICES } from '../../../lib/features/doctor/decide/cluster/mutual-boot.ts';
import { FINDINGS, type FindingId } from '../../../lib/features/doctor/decide/facts.ts';
import { blockReason } from '../../../lib/features/doctor/decide/predictions/block-reason.ts';
import { briefReport } from '../../../lib/features/doctor/tell/brief.ts';
import { doctorReport } from '../../../lib/features/doctor/tell/doctor.ts';
import { FAULTS } from './faults.ts';
import { small, withHoldOn } from './inject.ts';
import { runDoctor, type DoctorRun } from './run-doctor.ts';
import { WORLDS } from './worlds.ts';

/** The ids of warnings and failures, without notes. */
function found({ diagnosis }: DoctorRun): FindingId[] {
  return [...new Set(diagnosis.findings.filter((f) => f.level !== 'note').map((f) => f.id))].toSorted();
}

/** Findings, notes included. The risks at boot, which almost every cluster has, are tested in boot-hold.test.ts. */
function all({ diagnosis }: DoctorRun): FindingId[] {
  return [...new Set(diagnosis.findings.map((f) => f.id))]
    .filter((id) => !BOOT_RISKS.includes(id))
    .toSorted();
}

/** The default output names every finding, and has the full text of every problem, split-brain risk and obstacle. */
function assertNothingHidden({ diagnosis, facts }: Awaited<ReturnType<typeof runDoctor>>): void {
  const { findings, consequences, notVerified } = diagnosis;
  const report = briefReport(diagnosis, Infinity, facts.at).replaceAll(/\s+/g, ' ');
  const serious = findings.filter(({ level, text }) => level !== 'note' || text.includes('split-brain'));
  for (const part of [
    ...findings.map(({ id }) => `${id}: `),
    ...serious.flatMap(({ text, fix }) => [text, fix ?? '']),
    ...consequences.filter(({ outcome }) => outcome === 'blocked').map(blockReason),
    ...notVerified.map(({ text }) => text),
  ])
    assert.ok(report.includes(part.replaceAll(/\s+/g, ' ')), `"${part}" is not in: ${report}`);
  // A fix stands with its finding, and with the first prediction that needs it.
  for (const text of [briefReport, doctorReport].map((print) => print(diagnosis, Infinity, facts.at))) {
    const fixes = text.match(/→ .*/g) ?? [];
    for (const fix of fixes)
      assert.ok(fixes.filter((each) => each === fix).length <= 2, `${fix} is repeated: ${text}`);
  }
}

test('doctor finds nothing and writes nothing in a healthy lab', async () => {
  const { diagnosis, writes, facts } = await runDoctor(
    withHoldOn('pve1', 'pve2', 'pve3', 'pve4', 'pve5', 'pve6', 'pve7'),
  );
  assert.deepEqual(diagnosis.findings, [], doctorReport(diagnosis, 120, facts.at));
  assert.equal(
    diagnosis.lines.every((line) => line.level === 'ok'),
    true,
  );
  assert.deepEqual(writes, []);
});

describe('doctor reports a single fault, and nothing else', () => {
  for (const [id, plant, ...also] of FAULTS)
    test(id, async () => {
      const seen = await runDoctor(plant);
      assert.deepEqual(
        found(seen),
        [id, ...also].toSorted(),
        doctorReport(seen.diagnosis, 120, seen.facts.at),
      );
      assert.deepEqual(seen.writes, []);
      assertNothingHidden(seen);
      for (const finding of seen.diagnosis.findings)
        assert.ok(finding.text.length > 10 && finding.id in FINDINGS);
    });
});

describe('doctor reports notes, and faults that need a separate setup', () => {
  for (const [id, plant, ...also] of WORLDS)
    test(id, async () => {
      const seen = await runDoctor(plant);
      assert.deepEqual(all(seen), [id, ...also].toSorted(), doctorReport(seen.diagnosis, 120, seen.facts.at));
      assertNothingHidden(seen);
    });

  test('two nodes with a QDevice have no findings', async () => {
    const seen = await runDoctor((setup) => small(setup, { host: '10.0.0.9' }));
    assert.deepEqual(all(seen), [], doctorReport(seen.diagnosis, 120, seen.facts.at));
  });

  test('every finding has a test', () => {
    const tested = new Set<string>([
      ...BOOT_RISKS,
      // These need two instances: see the scenarios mutual-boot-phone and mutual-commands.
      ...BOOT_PRICES,
      'instance-none',
      'instance-silent',
      'inventory-differs',
      // This needs ProxWarden on the nodes: see the scenario keeper-no-space.
      'backup-not-copied',
      // So do these: see cli/archive-budget.test.ts and cli/archive-guard.test.ts.
      'archives-no-space',
      'archives-tight',
      'archives-of-old-job',
      'backup-job-unguarded',
      // See stories/standby-upkeep.test.ts.
      'standby-archives',
      // See stories/after-outage.test.ts.
      'backups-of-deleted-copy',
      // See all-nodes/job-storages.test.ts.
      'backup-job-keeps-all',
      ...[...FAULTS, ...WORLDS].flatMap(([id, , ...also]) => [id, ...also]),
    ]);
    assert.deepEqual(
      Object.keys(FINDINGS).filter((id) => !tested.has(id)),
      [],
    );
  });
});

test(`doctor reports all ${FAULTS.length} faults together, and nothing else`, async () => {
  const seen = await runDoctor((setup) => {
    for (const [, plant] of FAULTS) plant(setup);
  });
  const expected = new Set(FAULTS.flatMap(([id, , ...also]) => [id, ...also]));
  const report = doctorReport(seen.diagnosis, 120, seen.facts.at);
  assert.deepEqual(
    [...expected].filter((id) => !found(seen).includes(id)),
    [],
    report,
  );
  assert.deepEqual(
    found(seen).filter((id) => !expected.has(id)),
    [],
    report,
  );
});
