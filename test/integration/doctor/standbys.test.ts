/** Tests findings about standbys that the single faults do not cover. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visit } from './clinic.ts';
import { entry, jobOf, takenOver, yaml } from './plants.ts';

const old = async (node: string): Promise<boolean> => {
  const { diagnosis } = await visit((p) => {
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
    const { diagnosis } = await visit((p) => {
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
  const { diagnosis } = await visit((p) => {
    takenOver(p);
    if (excluded !== undefined) jobOf(p, excluded, null);
  });
  return diagnosis.findings.flatMap(({ commands }) => commands.filter((line) => line.includes('--exclude')));
};

/** The VMIDs of test restores. */
const TESTS = '999000101,999000102,999000103,999000104,999000105,999000106,999000107';

test('a standby that has taken over is never excluded from the backup jobs', async () => {
  assert.deepEqual(await jobLines(), [`pvesh set /cluster/backup/nightly --exclude 999200101,${TESTS}`]);
});

test('a standby that was excluded is dropped from the exclusions once it has taken over', async () => {
  assert.deepEqual(await jobLines(999_100_101), [
    `pvesh set /cluster/backup/nightly --exclude 999200101,${TESTS}`,
  ]);
});

test('a standby that has taken over is not reported as an unprotected guest', async () => {
  const { diagnosis } = await visit(takenOver);
  assert.deepEqual(
    diagnosis.findings.filter(({ id }) => id === 'bystanders').map(({ text }) => text),
    [],
  );
});
