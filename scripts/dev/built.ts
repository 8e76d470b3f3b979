/**
 * Builds the command that tests and benchmarks start. zx is not used, since each `npm test` would wait for it to load.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { refuseIfMain } from '../run-if-main.ts';

/** Runs Node until it exits, and returns its exit code. */
export async function node(args: readonly string[], env = process.env): Promise<number> {
  const child = spawn(process.execPath, args, { stdio: 'inherit', env });
  await once(child, 'close');
  return child.exitCode ?? 1;
}

/**
 * Builds the command and returns whether that succeeded. With PROXWARDEN_SKIP_BUILD an existing build is reused, such
 * as the one from `npm ci` in CI.
 */
export async function isBuilt(): Promise<boolean> {
  if (existsSync('dist/proxwarden.js') && process.env['PROXWARDEN_SKIP_BUILD'] !== undefined) return true;
  return (await node(['scripts/dev/build.mjs'])) === 0;
}

refuseIfMain(import.meta.url);
