/** Tests doctor's findings about a container's standby, beyond the faults that are planted one by one. */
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

test('a container that runs where its standby would be has none, and nothing is wrong with that', async () => {
  assert.deepEqual([await old('pve2'), await old('pve1')], [true, false]);
});

/** The commands with which doctor changes the guests that the nightly job leaves out. */
const jobLines = async (excluded?: number): Promise<readonly string[]> => {
  const { diagnosis } = await visit((p) => {
    takenOver(p);
    if (excluded !== undefined) jobOf(p, excluded, null);
  });
  return diagnosis.findings.flatMap(({ commands }) => commands.filter((line) => line.includes('--exclude')));
};

/** The copies that tests would make. */
const TESTS = '999000101,999000102,999000103,999000104,999000105,999000106,999000107';

test('a standby that has taken over is never left out of the backup jobs', async () => {
  assert.deepEqual(await jobLines(), [`pvesh set /cluster/backup/nightly --exclude 999200101,${TESTS}`]);
});

test('one that was left out while it waited is not named again once it has taken over', async () => {
  assert.deepEqual(await jobLines(999_100_101), [
    `pvesh set /cluster/backup/nightly --exclude 999200101,${TESTS}`,
  ]);
});

test('one that has taken over is protected, and nobody that goes down with its node by the way', async () => {
  const { diagnosis } = await visit(takenOver);
  assert.deepEqual(
    diagnosis.findings.filter(({ id }) => id === 'bystanders').map(({ text }) => text),
    [],
  );
});
