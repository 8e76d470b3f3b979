/** Runs the command lines of a scenario: the commands themselves in this process, or a test's replacement. */

import { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import * as z from 'zod';
import type { Invocation } from '../../../lib/cli/command.ts';
import { main } from '../../../lib/cli/main.ts';
import type { Io } from '../../../lib/cli/terminal/io.ts';
import type { LabRequest, LabResponse } from '../../../lib/lab/types.ts';
import type { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import type { Runtime } from '../../../lib/model/runtime.ts';
import { COMMANDS } from '../../../scripts/commands.ts';
import { runners, type Runner } from './runner.ts';

export interface Release {
  readonly main: typeof main;
  readonly COMMANDS: typeof COMMANDS;
}

/** A command line to run, and everything that it may use. */
export interface Start {
  readonly argv: readonly string[];
  readonly cwd: string;
  readonly runner: Runner;
  readonly runtime: Runtime;
  readonly io: Io;
  readonly asker: Invocation['asker'];
  /** A Ctrl-C aborts it. */
  readonly signal: AbortSignal;
  readonly clock: VirtualClock;
  /** Default: the present sources. */
  readonly release?: Release;
  /** Answers a request that arrives at a PVE API or at a smart plug. Rejects with LabUnreachable. */
  readonly serve: (to: 'api' | 'http', origin: string, request: LabRequest) => Promise<LabResponse>;
}

/** Runs a command line. Resolves to its exit code, or to null if it was killed. */
export type Program = (start: Start) => Promise<number | null>;

/** Runs the commands in this process. If the runner dies, their pending calls never return. */
export const here: Program = (start) =>
  Promise.race([runners.run(start.runner, () => plain(start)), start.runner.died.then(() => null)]);

/** The same for a runner that can't die and uses the real file system, which is faster. */
export const plain: Program = (start) => {
  const { argv, cwd, runtime, io, asker, signal, release = { main, COMMANDS } } = start;
  const end = holdClockForChildren(start.clock);
  const code = release.main(argv, release.COMMANDS, { runtime, io, signal, cwd, asker });
  Promise.race([code, start.runner.died]).then(end, end);
  return code;
};

const Spawned = z.object({ process: z.instanceof(ChildProcess) });

/** Some commands run real programs, such as `id` and `git`. The clock waits for each, until the result is called. */
function holdClockForChildren(clock: VirtualClock): () => void {
  const hold = (message: unknown): void => void Spawned.parse(message).process.once('close', clock.hold());
  subscribe('child_process', hold);
  return () => void unsubscribe('child_process', hold);
}
