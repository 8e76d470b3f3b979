/** Bundles the program that world.ts starts into one file, and adds its loader. */

import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import type { Bundle } from './world.ts';

export async function makeBundle(folder: string): Promise<Bundle> {
  const made = {
    loader: join(folder, 'loader.cjs'),
    bundle: join(folder, 'process.cjs'),
    cache: join(folder, 'process.cache'),
  };
  await build({
    entryPoints: { loader: resolve('test/faults/loader.ts'), process: resolve('test/faults/process.ts') },
    outdir: folder,
    outExtension: { '.js': '.cjs' },
    bundle: true,
    platform: 'node',
    format: 'cjs',
    target: 'node20',
    // The loader takes every character for one byte.
    charset: 'ascii',
    minifyWhitespace: true,
    logLevel: 'warning',
    define: {
      PROXWARDEN_VERSION: '"test"',
      PROXWARDEN_BUILD: '"test"',
      'import.meta.url': '"file:///"',
      'import.meta.dirname': '""',
    },
  });
  return made;
}
