/**
 * Runs commands in the test's process, with the real runtime: sockets, files, child processes and time are real, but a
 * command saves the third of a second that a process needs to start. Signals, pipes and process exit are tested with
 * real processes, in cli, story, interrupt and kill.
 */

import { setMaxListeners } from 'node:events';
import { tmpdir } from 'node:os';
import { main } from '../../../lib/cli/main.ts';
import { systemRuntime } from '../../../lib/cli/system-runtime.ts';
import { COMMANDS } from '../../../scripts/commands.ts';
import {
  assertClean,
  NO_HOME,
  openStage,
  type Ends,
  type Options,
  type Ran,
  type StageOptions,
} from './stage.ts';

/** Called after each printed line with all text so far, and with a function that has the effect of SIGTERM. */
type Watch = (said: string, stop: () => void) => void;

/** Runs a command to completion, as `proxwarden` in stage.ts does in a separate process. */
export async function inProcess(
  words: readonly string[],
  options: Options & { readonly watch?: Watch } = {},
): Promise<Ran> {
  const controller = new AbortController();
  const { signal } = controller;
  setMaxListeners(0, signal);
  const begun = performance.now();
  let [stdout, stderr] = ['', ''];
  const look = (): void =>
    options.watch?.(stdout + stderr, () => controller.abort(new Error('stopped by SIGTERM')));
  look();
  const code = await main(words, COMMANDS, {
    runtime: systemRuntime({ PATH: process.env['PATH'], HOME: NO_HOME, ...options.env }),
    io: {
      out: (text) => {
        stdout += `${text}\n`;
        look();
      },
      err: (text) => {
        stderr += `${text}\n`;
        look();
      },
      tty: false,
      columns: 1000,
    },
    signal,
    cwd: options.cwd ?? tmpdir(),
  });
  const ran = { code, signal: null, stdout, stderr, ms: performance.now() - begun };
  assertClean(words, ran);
  return ran;
}

/** A stage whose commands run in this process. */
export function openInside(t: Ends, options: StageOptions = {}) {
  return openStage(t, { ...options, command: inProcess });
}
