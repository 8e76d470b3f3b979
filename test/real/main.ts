/** `npm run test:real`: installs the packed tarball and plays the sequences against the cluster of a config file. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import { EXIT, InputError, messageOf } from '../../lib/util/errors.ts';
import { isBuilt } from '../../scripts/dev/built.ts';
import { installPackage } from '../e2e/package.ts';
import { Cluster } from './cluster.ts';
import { loadConfig, USAGE, type Config } from './config.ts';
import { RealDriver } from './real-driver.ts';
import { claim, reset } from './reset.ts';
import { loadVariants, play, type Variant } from './sequence.ts';

const atExit = (work: () => void): void => void process.once('exit', work);

async function select({ topology }: Config, words: readonly string[]): Promise<Variant[]> {
  const all = (await loadVariants()).filter((variant) => variant.topology === topology);
  const unknown = words.filter((word) => !all.some(({ label }) => label.includes(word)));
  if (unknown.length > 0)
    throw new InputError(
      `no sequence matches ${unknown.join(', ')}; there are:\n  ${all.map(({ label }) => label).join('\n  ')}`,
    );
  return all.filter(({ label, sequence: { name, options } }) =>
    options.onlyByName === true
      ? words.some((word) => label.includes(word) && name.includes(word.split('/')[0] || '/'))
      : words.length === 0 || words.some((word) => label.includes(word)),
  );
}

async function main(argv: readonly string[]): Promise<number> {
  const keep = argv.includes('--keep');
  const [file, ...words] = argv.filter((word) => word !== '--keep');
  if (file === undefined || file.startsWith('-')) throw new InputError(USAGE);
  // npm runs scripts in the project's directory.
  const config = loadConfig(resolve(process.env['INIT_CWD'] ?? '.', file));
  const variants = await select(config, words);
  if (!(await isBuilt())) return EXIT.failed;
  const { bin } = installPackage({ after: atExit });
  const logs = mkdtempSync(join(tmpdir(), 'proxwarden-real-'));
  console.log(`transcripts: ${logs}`);

  /** Gives `work` a new driver and the cluster with all nodes online. */
  async function withCluster<T>(
    name: string,
    work: (driver: RealDriver, cluster: Cluster) => Promise<T>,
  ): Promise<T> {
    const driver = new RealDriver(config, bin, join(logs, `${name.replaceAll('/', '-')}-`));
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

  const clean = (): Promise<string> =>
    withCluster('reset', async (driver, cluster) => {
      await driver.observer.tolerate(async () => {
        for (const part of cluster.parts()) await claim(driver, part);
        for (const part of cluster.parts()) await reset(driver, part);
      });
      return (await cluster.get('/version', z.object({ version: z.string() }))).version;
    });

  const version = await clean();
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const variant of variants) {
    console.log(`\n${variant.label}`);
    const hasPassed = await withCluster(variant.label, async (driver, cluster) => {
      for (const part of cluster.parts()) await claim(driver, part);
      try {
        await play(variant, driver, (kind, text) => {
          if (kind === 'skip') counts.skipped += 1;
          console.log(`  ${kind.padEnd(4)}  ${text}`);
        });
        return true;
      } catch (error) {
        console.log(`  FAIL  ${messageOf(error)}\n  transcript: ${driver.transcript}`);
        return false;
      }
    });
    counts[hasPassed ? 'passed' : 'failed'] += 1;
    if (keep && !hasPassed) break;
    if (variant.sequence.options.removesNode === true) {
      console.log('\nA node was removed. Rebuild the cluster before you run other sequences.');
      break;
    }
    await clean();
  }
  const date = new Date().toISOString().slice(0, 10);
  const { passed, failed, skipped } = counts;
  console.log(
    `\n${date}, Proxmox VE ${version}, ${config.topology}: ${passed} passed, ${failed} failed, ${skipped} steps skipped`,
  );
  return failed === 0 ? EXIT.ok : EXIT.failed;
}

// The exit handlers end the processes that the suite started. The next run resets the cluster.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(EXIT.failed));
process.exit(
  await main(process.argv.slice(2)).catch((error: unknown) => {
    console.error(messageOf(error));
    return error instanceof InputError ? EXIT.usage : EXIT.failed;
  }),
);
