/**
 * Runs the most frequent scheduled and interactive commands in one process, so that their compiled code goes into the
 * code cache (code-cache.mjs).
 */
import { join } from 'node:path';
import { main } from '../../lib/cli/main.ts';
import type { Invocation } from '../../lib/cli/command.ts';
import { systemRuntime } from '../../lib/cli/system-runtime.ts';
import { startLab } from '../../lib/lab/cli/demo.ts';
import { COMMANDS } from '../commands.ts';

const invocation: Invocation = {
  runtime: systemRuntime({}),
  io: { out: () => undefined, err: () => undefined, tty: false, columns: 100 },
  signal: new AbortController().signal,
  cwd: process.cwd(),
};

/** Starts a cluster in this process, which runs from dist/; returns the flags with which commands find it. */
export async function stage(folder: string): Promise<readonly string[]> {
  const { dir } = await startLab(join(folder, 'inventory'), join(import.meta.dirname, '..'), invocation);
  return ['--inventory', dir, '--state', join(folder, 'state')];
}

/** Runs one command line without printing anything; returns its exit code. */
export async function warm(argv: readonly string[]): Promise<number> {
  return main(argv, COMMANDS, invocation);
}
