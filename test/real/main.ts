/** `npm run test:real`: installs the packed tarball and plays the sequences against the cluster of a config file. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import { EXIT, InputError, messageOf } from '../../lib/util/errors.ts';
import { isBuilt } from '../../scripts/dev/built.ts';
import { installPackage } from '../support/e2e/package.ts';
import { Cluster } from './cluster.ts';
import { withStorages } from './combination.ts';
import { loadConfig, USAGE, type Config } from './config.ts';
import { RealDriver } from './real-driver.ts';
import { summarize, type Outcome } from './report.ts';
import { claim, reset } from './reset.ts';
import { loadVariants, play, selectVariants, type Variant } from './sequence.ts';

const atExit = (work: () => void): void => void process.once('exit', work);

/** Throws InputError for a word that matches nothing. */
function select(all: readonly Variant[], words: readonly string[]): Variant[] {
  const unknown = words.filter((word) => !all.some(({ label }) => label.includes(word)));
  if (unknown.length > 0)
    throw new InputError(
      `no sequence matches ${unknown.join(', ')}; there are:\n  ${all.map(({ label }) => label).join('\n  ')}`,
    );
  return selectVariants(all, words);
}

async function main(argv: readonly string[]): Promise<number> {
  const keep = argv.includes('--keep');
  const [file, ...words] = argv.filter((word) => word !== '--keep' && word !== '--list');
  if (file === undefined || file.startsWith('-')) throw new InputError(USAGE);
  // npm runs scripts in the project's directory.
  const config = loadConfig(resolve(process.env['INIT_CWD'] ?? '.', file));
  const all = (await loadVariants(config)).filter(({ topology }) => topology === config.topology);
  const variants = select(all, words);
  if (argv.includes('--list')) {
    for (const { label } of variants) console.log(label);
    const others = words.length === 0 ? all.filter((variant) => !variants.includes(variant)) : [];
    for (const { label } of others) console.error(`only if named: ${label}`);
    return EXIT.ok;
  }
  if (!(await isBuilt())) return EXIT.failed;
  const { bin } = installPackage({ after: atExit });
  const logs = mkdtempSync(join(tmpdir(), 'proxwarden-real-'));
  console.log(`transcripts: ${logs}`);

  /** Gives `work` a new driver and the cluster with all nodes online. */
  async function withCluster<T>(
    name: string,
    site: Config,
    work: (driver: RealDriver, cluster: Cluster) => Promise<T>,
  ): Promise<T> {
    const driver = new RealDriver(site, bin, join(logs, `${name.replaceAll('/', '-')}-`));
    const close = (): void => driver.close();
    process.once('exit', close);
    try {
      await driver.open();
      const cluster = new Cluster(driver);
      // A failed sequence may have left two copies running.
      await driver.observer.tolerate(() => cluster.untilOnline());
      return await work(driver, cluster);
    } finally {
      process.off('exit', close);
      close();
      if (!keep) rmSync(driver.directory, { recursive: true, force: true });
    }
  }

  const clean = (): Promise<{ version: string; types: Map<string, string> }> =>
    withCluster('reset', config, async (driver, cluster) => {
      await driver.observer.tolerate(async () => {
        for (const part of cluster.parts()) await claim(driver, part);
        for (const part of cluster.parts()) await reset(driver, part);
      });
      const { version } = await cluster.get('/version', z.object({ version: z.string() }));
      return { version, types: await cluster.storageTypes() };
    });

  const { version, types } = await clean();
  const outcomes: Outcome[] = [];
  for (const variant of variants) {
    console.log(`\n${variant.label}`);
    const start = Date.now();
    let skipped = 0;
    const nodeJs: string[] = [];
    const site = withStorages(config, variant.combination);
    const hasPassed = await withCluster(variant.label, site, async (driver, cluster) => {
      for (const part of cluster.parts()) await claim(driver, part);
      await driver.startRecorders();
      try {
        await play(variant, driver, (kind, text) => {
          if (kind === 'skip') skipped += 1;
          if (kind === 'node') nodeJs.push(text);
          console.log(`  ${kind.padEnd(4)}  ${text}`);
        });
        return true;
      } catch (error) {
        console.log(`  FAIL  ${messageOf(error)}\n  transcript: ${driver.transcript}`);
        return false;
      }
    });
    if (nodeJs.length === 0) nodeJs.push(`${process.version} on the suite's machine`);
    outcomes.push({ variant, hasPassed, skipped, nodeJs, ms: Date.now() - start });
    if (keep && !hasPassed) break;
    if (variant.sequence.options.removesNode === true) {
      console.log('\nA node was removed. Rebuild the cluster before you run other sequences.');
      break;
    }
    await clean();
  }
  const date = new Date().toISOString().slice(0, 10);
  const title = `${date}, Proxmox VE ${version}, ${config.topology}`;
  console.log(`\n${summarize(title, outcomes, types, config.standIns)}`);
  return outcomes.every(({ hasPassed }) => hasPassed) ? EXIT.ok : EXIT.failed;
}

// The exit handlers end the processes that the suite started. The next run resets the cluster.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(EXIT.failed));
process.exit(
  await main(process.argv.slice(2)).catch((error: unknown) => {
    console.error(messageOf(error));
    return error instanceof InputError ? EXIT.usage : EXIT.failed;
  }),
);
