/** Turns the error that has ended a command into a message and an exit code. */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { InventoryError } from '../inventory/problems.ts';
import { annotationCommand, problemAnnotations } from '../tell/progress/github-actions.ts';
import {
  OtherInstanceError,
  EXIT,
  messageOf,
  NodeAsGuestError,
  ProxwardenError,
  PveError,
  type ExitCode,
} from '../util/errors.ts';
import { oneLine, plainText } from '../util/text.ts';
import { UsageError } from './arguments/usage-errors.ts';
import { commandLineOf, type Invocation } from './command.ts';
import { toCommandFailure, printErr, printFailure } from './terminal/print.ts';

/** The message repeats a mistyped word, cut to this many characters. */
const MAX_USAGE_MESSAGE_LENGTH = 400;

export function isDebug(argv: readonly string[]): boolean {
  return argv.some(
    (word, i) =>
      ['--debug', '--debug=true', '--log-level=debug'].includes(word) ||
      (word === '--log-level' && argv[i + 1] === 'debug'),
  );
}

const COMMANDS_WITH_NODE = new Set(['failover', 'failback', 'maintenance', 'cleanup']);

/** The advice that needs the words of the refused command. */
function correctedCommand(error: Error, argv: readonly string[], command = ''): { readonly hint?: string } {
  if (error instanceof OtherInstanceError)
    return { hint: `run \`${commandLineOf({ words: argv })}\` on ${error.node}` };
  if (!(error instanceof NodeAsGuestError) || !COMMANDS_WITH_NODE.has(command)) return {};
  const at = argv.findIndex((word, i) => word === error.node && argv[i - 1] !== '--confirm-off');
  // As in `pct migrate 101 pve2`: the word before the node is neither the command nor a flag or its value.
  const followsGuest =
    at > argv.indexOf(command) + 1 && argv.slice(at - 2, at).every((word) => !word.startsWith('-'));
  if (followsGuest)
    return command === 'failover' && !argv.includes('--to')
      ? {
          hint: `to move to ${error.node}, run \`${commandLineOf({ words: argv.toSpliced(at, 0, '--to') })}\``,
        }
      : { hint: `omit the node, and run \`${commandLineOf({ words: argv.toSpliced(at, 1) })}\`` };
  if (argv.includes('--planned'))
    return { hint: `name the guests to move; \`proxwarden status\` shows those on ${error.node}` };
  return { hint: `for all its guests, run \`${commandLineOf({ words: argv.toSpliced(at, 0, '--node') })}\`` };
}

export function reportError(
  error: unknown,
  argv: readonly string[],
  { io, runtime, signal }: Invocation,
  command: string | undefined,
): ExitCode {
  const debug = isDebug(argv) || runtime.env['PROXWARDEN_DEBUG'] !== undefined;
  // An aborted request's error is uninformative and is not shown. An operation reports its own progress.
  const interrupted = signal.aborted && (error instanceof PveError || !(error instanceof ProxwardenError));
  const fail = (message: string, exitCode: ExitCode): ExitCode => {
    printFailure(io, { message, exitCode });
    return exitCode;
  };
  if (error instanceof UsageError) {
    const suggestion = error.meant === undefined ? '' : `; did you mean ${error.meant}?`;
    const help = `proxwarden ${command === undefined ? '' : `${command} `}--help`;
    return fail(
      `${plainText(error.message, MAX_USAGE_MESSAGE_LENGTH)}${suggestion} (see \`${help}\`)`,
      EXIT.usage,
    );
  }
  if (error instanceof ProxwardenError && !interrupted) {
    printFailure(io, { ...toCommandFailure(error), ...correctedCommand(error, argv, command) });
    const title = `proxwarden ${command ?? ''}`.trim();
    const annotations =
      error instanceof InventoryError
        ? problemAnnotations(title, error.problems, repositoryOf)
        : [annotationCommand('error', title, oneLine(error.message))];
    for (const annotation of annotations) io.workflow?.(annotation);
    if (debug && error.cause !== undefined)
      printErr(
        io,
        error.cause instanceof Error ? (error.cause.stack ?? error.cause.message) : messageOf(error.cause),
      );
    return error.exitCode;
  }
  if (interrupted)
    return fail('interrupted; any operation that had started is recorded in its journal', EXIT.failed);
  fail(
    `unexpected error: ${oneLine(messageOf(error))} (this is a bug; --log-level debug prints the stack trace)`,
    EXIT.failed,
  );
  if (debug && error instanceof Error) printErr(io, error.stack ?? '');
  return EXIT.failed;
}

/** The git work tree that a file is in. */
function repositoryOf(file: string): string | null {
  const parent = dirname(file);
  if (existsSync(join(parent, '.git'))) return parent;
  return parent === file ? null : repositoryOf(parent);
}
