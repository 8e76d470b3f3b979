/**
 * Plays each sequence of `npm run test:real` once in the lab. SOAK=1 plays all of its variants, and ONLY=a,b selects them
 * by label. SHOW=1 prints the transcripts.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageOf } from '../../lib/util/errors.ts';
import { groupBy } from '../../lib/util/lists.ts';
import { forgetSecrets } from '../../lib/util/redact.ts';
import { Cluster } from '../real/cluster.ts';
import { LAB_SITE, LabDriver } from '../real/lab-driver.ts';
import { isOwnJob } from '../real/reset.ts';
import { loadVariants, play, type Variant } from '../real/sequence.ts';
import { until } from '../real/wait.ts';
import { ONLY, SHOW, SOAK } from '../support/switches.ts';

/** The variants that stand for their sequences. */
const CHOSEN = new Set([
  'lifecycle/two/shell',
  'five-minute-job/two-qdevice/token',
  'lifecycle@vm+local-lvm+pbs/three/token',
  'five-minute-job@container+local-zfs+pbs/three/token',
]);
const words = ONLY?.split(',');

function selected(all: readonly Variant[]): Variant[] {
  if (words !== undefined) return all.filter(({ label }) => words.some((word) => label.includes(word)));
  const usual = all.filter(({ label }) => !label.includes('@') || CHOSEN.has(label));
  if (SOAK) return usual;
  // The other sequences take turns, so that each topology and access occurs.
  return [...groupBy(usual, ({ sequence }) => sequence.name).values()].flatMap((own, index) => {
    const chosen = own.filter(({ label }) => CHOSEN.has(label));
    return chosen.length > 0 ? chosen : (own[index % own.length] ?? []);
  });
}

/** The backup jobs that a reset would leave to the next sequence. */
async function leftoverJobs(driver: LabDriver): Promise<string[]> {
  const cluster = new Cluster(driver);
  for (const { name } of cluster.nodes) await cluster.connect(name).then(() => cluster.powerOn(name));
  const jobs = await until(driver, 'the backup jobs are listed', () =>
    Promise.all(cluster.parts().map((part) => part.column('/cluster/backup', 'id'))),
  );
  return jobs.flat().filter((id) => !isOwnJob(id));
}

const variants = selected(
  (await loadVariants(LAB_SITE)).filter(({ sequence }) => sequence.options.needsRealNodes !== true),
);
for (const word of words ?? [])
  assert.ok(
    variants.some(({ label }) => label.includes(word)),
    `no sequence of the lab has "${word}" in its name`,
  );

for (const variant of variants) {
  test(`sequence ${variant.label}`, async (t) => {
    const driver = new LabDriver(variant.topology, variant.combination, variant.sequence.options.runsOnNodes);
    t.after(() => {
      if (SHOW) console.log(driver.transcript.join('\n'));
      driver.close();
      forgetSecrets();
    });
    try {
      await driver.clock.run(play(variant, driver, (kind, text) => driver.log(`${kind}: ${text}`)));
    } catch (error) {
      throw new Error(`${driver.transcript.slice(-40).join('\n')}\n${messageOf(error)}`, { cause: error });
    }
    assert.deepEqual(await driver.clock.run(leftoverJobs(driver)), []);
  });
}
