/** Tests findings about standbys that the single faults do not cover. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { needsAlert } from '../../../lib/features/doctor/decide/alerted-findings.ts';
import { DAY_MS, HOUR_MS } from '../../../lib/util/units.ts';
import { restored } from '../../support/times/journals.ts';
import { standbyOf } from '../state/standby-parts.ts';
import { container, entry, jobOf, takenOver, withShell, yaml } from './inject.ts';
import { runDoctor } from './run-doctor.ts';

const old = async (node: string): Promise<boolean> => {
  const { diagnosis } = await runDoctor((p) => {
    yaml(p, '    nodes: [pve2]\n', `    nodes: [pve2, pve1]\n`);
    entry(p, 'ct1', `standby: { node: ${node} }`);
    p.standbys = { lookedAt: 0, standbys: [], containers: {} };
  });
  return diagnosis.findings.some(({ id, name }) => id === 'standby-old' && name === 'ct1');
};

test('a guest that runs on its standby node needs no standby', async () => {
  assert.deepEqual([await old('pve2'), await old('pve1')], [true, false]);
});

test('a standby that cannot follow a five-minute job is reported, with a maxLag that ends the warning', async () => {
  const behind = async (more: string) => {
    const { diagnosis } = await runDoctor((p) => {
      entry(p, 'ct1', `standby: { node: pve2, maxDailyWrites: 1GiB${more} }`);
      jobOf(p, 101, { schedule: '*/5' });
    });
    return diagnosis.findings.find(({ id }) => id === 'standby-behind');
  };
  const { text = '', fix = '' } = (await behind('')) ?? {};
  assert.match(
    text,
    /about 0% of the time: backups run every 5 min, but standby.maxDailyWrites allows a refresh/,
  );
  const [, lag] = /set standby\.maxLag: (\d+m) /.exec(fix ?? '') ?? assert.fail(String(fix));
  assert.equal(await behind(`, maxLag: ${lag}`), undefined);
});

/** The commands that doctor suggests to change the exclusions of the nightly job. */
const jobLines = async (excluded?: number): Promise<readonly string[]> => {
  const { diagnosis } = await runDoctor((p) => {
    takenOver(p);
    if (excluded !== undefined) jobOf(p, excluded, null);
  });
  return diagnosis.findings.flatMap(({ commands }) => commands.filter((line) => line.includes('--exclude')));
};

/** The VMIDs of test restores. */
const TESTS = '999000101,999000102,999000103,999000104,999000105,999000106,999000107';

test('a standby that has taken over is never excluded from the backup jobs', async () => {
  assert.deepEqual(await jobLines(), [
    `pvesh set /cluster/backup/nightly --exclude 999200101,999300101,${TESTS}`,
  ]);
});

test('a standby that was excluded is dropped from the exclusions once it has taken over', async () => {
  assert.deepEqual(await jobLines(999_100_101), [
    `pvesh set /cluster/backup/nightly --exclude 999200101,999300101,${TESTS}`,
  ]);
});

test('a standby that has taken over is not reported as an unprotected guest', async () => {
  const { diagnosis } = await runDoctor(takenOver);
  assert.deepEqual(
    diagnosis.findings.filter(({ id }) => id === 'bystanders').map(({ text }) => text),
    [],
  );
});

for (const [what, backupAgeHours, lagHours, isHeld, alerts] of [
  ['for four hours', 4, 24, false, false],
  ['for sixteen hours', 16, 24, false, true],
  ['by two nightly backups', 4, 48, false, true],
  ['from 02:00 until midnight, because of its limit', 10, 14, true, true],
] as const)
  test(`a standby that is outdated ${what} ${alerts ? 'alerts' : 'does not alert'}`, async () => {
    const { diagnosis, facts } = await runDoctor((p) => {
      entry(p, 'ct1', 'standby: { node: pve2, maxDailyWrites: 1GiB }');
      const backups = (p.world.backups ?? []).map((each) => ({ ...each, ageSeconds: backupAgeHours * 3600 }));
      p.world = { ...p.world, backups };
      p.meanwhile.push((_, clock) => {
        const now = clock.now();
        const backupAt = now - (backupAgeHours + lagHours) * HOUR_MS;
        const standbys = [standbyOf('ct1', { source: 'nas:backup/older', backupAt, at: now + HOUR_MS })];
        const today = { day: now - (now % DAY_MS), bytes: isHeld ? 2 ** 30 : 0, refreshBytes: 2 ** 30 };
        p.standbys = { lookedAt: now, containers: {}, standbys, writes: { ct1: today } };
      });
    });
    const found = diagnosis.findings.find(({ id }) => id === 'standby-old') ?? assert.fail('no finding');
    assert.equal(needsAlert(found, [], facts.state), alerts);
  });

test('doctor advises only a standby that can be created, and against one that cannot', async () => {
  const { diagnosis } = await runDoctor((p) => {
    p.journals.push(restored('other', 0.1));
    for (const vmid of [101, 102]) container(p, vmid, { raw: ['lxc.cgroup2.devices.allow: c 10:200 rwm'] });
    withShell(p);
    yaml(p, 'auto: true,', 'auto: true, restoreVia: auto,');
    container(p, 103, { diskMiB: 10_000_000, usedMiB: 500 });
    entry(p, 'ct1', 'standby: { node: pve2 }');
    p.standbys = { lookedAt: 0, standbys: [], containers: {} };
  });
  const fixOf = (wanted: string): string => diagnosis.findings.find(({ id }) => id === wanted)?.fix ?? '';
  assert.deepEqual(fixOf('standby-worth').match(/ct\d(?= \(writes)/g), ['ct4', 'ct5', 'ct6', 'ct7']);
  assert.match(fixOf('standby-old'), /^set standby: off/);
});
