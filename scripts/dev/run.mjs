// Runs a TypeScript script, which Node 20 cannot do natively. From the project directory:
//   node scripts/dev/run.mjs scripts/dev/test.ts WORDS…

import { rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';

const [node = '', , script = '', ...words] = process.argv;
const outfile = resolve('.build', `script-${process.pid}.mjs`);
process.once('exit', () => rmSync(outfile, { force: true }));
await build({
  entryPoints: [script],
  outfile,
  bundle: true,
  packages: 'external',
  platform: 'node',
  format: 'esm',
  target: 'node20',
  sourcemap: 'inline',
  logLevel: 'warning',
});
process.setSourceMapsEnabled(true);
process.argv = [node, script, ...words];
await import(pathToFileURL(outfile).href);
