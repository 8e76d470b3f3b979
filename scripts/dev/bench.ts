/**
 * Bundles test/bench and runs it: all benchmarks, or those whose name contains one of the words.
 *   npm run bench                 everything; writes the tables into docs/dev/measurements.md
 *   npm run bench -- --quick      small sizes, no thresholds (for CI)
 *   npm run bench -- outage       one benchmark
 */

import { rmSync } from 'node:fs';
import { build } from 'esbuild';
import { isBuilt, node } from './built.ts';

const outdir = `.build/bench-${process.pid}`;

async function bundle(): Promise<void> {
  await build({
    // main.ts starts some of these as separate processes.
    entryPoints: ['main', 'lab-process', 'raw-failover'].map((name) => `test/bench/${name}.ts`),
    outdir,
    bundle: true,
    splitting: true,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    // As in the built program, which caches the parsed inventory.
    define: { PROXWARDEN_BUILD: '"bench"' },
    sourcemap: true,
    logLevel: 'warning',
    banner: { js: "import{createRequire as __cr}from'node:module';const require=__cr(import.meta.url);" },
  });
}

try {
  process.exitCode = 1;
  if (await isBuilt()) {
    await bundle();
    process.exitCode = await node(['--enable-source-maps', `${outdir}/main.js`, ...process.argv.slice(2)]);
  }
} finally {
  rmSync(outdir, { recursive: true, force: true });
}
