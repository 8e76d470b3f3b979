/** Plays the sequences of `npm run test:real` in the lab. ONLY=a,b selects by label; SHOW=1 prints the transcripts. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageOf } from '../../lib/util/errors.ts';
import { forgetSecrets } from '../../lib/util/redact.ts';
import { Cluster } from '../real/cluster.ts';
import { LAB_SITE, LabDriver } from '../real/lab-driver.ts';
import { isOwnJob } from '../real/reset.ts';
import { loadVariants, play } from '../real/sequence.ts';
import { until } from '../real/wait.ts';
import { ONLY, SHOW } from '../support/switches.ts';

/** Of the variants on further combinations, only these run without ONLY. */
const SAMPLE = new Set([
  'lifecycle@vm+local-lvm+pbs/three/token',
  'five-minute-job@container+local-zfs+pbs/three/token',
]);
const words = ONLY?.split(',');
const isSelected = (label: string): boolean =>
  words?.some((word) => label.includes(word)) ?? (!label.includes('@') || SAMPLE.has(label));

/** The backup jobs that a reset would leave to the next sequence. */
async function leftoverJobs(driver: LabDriver): Promise<string[]> {
  const cluster = new Cluster(driver);
  for (const { name } of cluster.nodes) await cluster.connect(name).then(() => cluster.powerOn(name));
  const jobs = await until(driver, 'the backup jobs are listed', () =>
    Promise.all(cluster.parts().map((part) => part.column('/cluster/backup', 'id'))),
  );
  return jobs.flat().filter((id) => !isOwnJob(id));
}

const variants = (await loadVariants(LAB_SITE)).filter(
  ({ label, sequence }) => isSelected(label) && sequence.options.needsRealNodes !== true,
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
