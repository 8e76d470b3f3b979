/** Command types: a yargs description of the flags, and a run function that returns the exit code. */

import type { ArgumentsCamelCase, Argv } from 'yargs';
import type { Runtime } from '../model/runtime.ts';
import type { runSelfAs } from '../system/as-user.ts';
import type { ExitCode } from '../util/errors.ts';
import { shellWord } from '../util/text.ts';
import type { CommandGroup } from './arguments/overview.ts';
import type { Io } from './terminal/io.ts';
import { printDryRun } from './terminal/print.ts';
import type { Prompter } from './terminal/prompt.ts';

export interface Invocation {
  readonly runtime: Runtime;
  readonly io: Io;
  /** Aborted by SIGINT and SIGTERM. */
  readonly signal: AbortSignal;
  readonly cwd: string;
  /** The arguments of the command line. */
  readonly words?: readonly string[] | undefined;
  /** Answers questions in place of a terminal, until the signal aborts. Scenarios use it. */
  readonly asker?: ((signal: AbortSignal) => Prompter) | undefined;
  /** Runs a command line as another user. Only a process of root has it. */
  readonly runAs?: typeof runSelfAs | undefined;
}

/** The command line, for the advice to run it on another host, which has its own directories. */
export function commandLineOf({ words = [] }: Pick<Invocation, 'words'>): string {
  const isDirectory = (word: string, index: number): boolean =>
    /^--(inventory|state)(=|$)/.test(word) || /^--(inventory|state)$/.test(words[index - 1] ?? '');
  return ['proxwarden', ...words.filter((word, index) => !isDirectory(word, index)).map(shellWord)].join(' ');
}

export interface Command<T> {
  readonly flags: (yargs: Argv) => Argv<T>;
  /** `commands`: all commands, for one that runs others. */
  readonly run: (
    args: ArgumentsCamelCase<T>,
    invocation: Invocation,
    commands: Commands,
  ) => Promise<ExitCode>;
}

/** The parts of a command that are known before it is loaded. */
export interface CommandHelp {
  /** The usage in yargs' form: `failover <name>`. */
  readonly usage: string;
  readonly describe: string;
}

/** An entry in the list of commands. The command is loaded when it runs. */
export interface CommandEntry extends CommandHelp {
  readonly group: CommandGroup;
  /** The command needs root's password, so a stray argument may be that password. */
  readonly takesPassword?: true;
  readonly load: () => Promise<RegisteredCommand>;
}

/** All commands by name. */
export type Commands = Readonly<Record<string, CommandEntry>>;

/** Loosens the argument type for the table of commands; yargs has checked the flags against the builder by then. */
export function defineCommand<T>(command: Command<T>): RegisteredCommand {
  return {
    register(yargs, { usage, describe }, invocation, dispatch) {
      return yargs.command<T>(
        usage,
        describe,
        (y) => command.flags(y),
        (args) =>
          dispatch(args, (commands) => {
            if (args['dryRun'] === true && args['quiet'] !== true) printDryRun(invocation.io);
            return command.run(args, invocation, commands);
          }),
      );
    },
  };
}

export interface RegisteredCommand {
  readonly register: (
    yargs: Argv,
    help: CommandHelp,
    invocation: Invocation,
    /** Gets the parsed flags, and the function that runs the command in this process. */
    dispatch: (
      flags: Readonly<Record<string, unknown>>,
      run: (commands: Commands) => Promise<ExitCode>,
    ) => Promise<void>,
  ) => Argv;
}
