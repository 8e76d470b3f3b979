/**
 * Runs ProxWarden's own command lines (git, systemctl, ssh) with zx. Programs that an inventory names are started by
 * exec.ts, without a shell. By default zx needs bash and uses bash-only quoting; here any POSIX `sh` is enough.
 */

import { createInterface } from 'node:readline';
import { startTimer } from '../util/clock.ts';
import { plainText } from '../util/text.ts';
import { beginTrace } from '../util/trace.ts';
import { formatDuration } from '../util/units.ts';
import { waitingFor } from '../util/waits.ts';
import { killGroup, releasePipes, trackProcessGroup, untrackProcessGroup } from './exec.ts';

export interface ShOptions {
  /** The complete environment; nothing is inherited. */
  readonly env: Readonly<Record<string, string>>;
  /** After this time the command is killed, with all its children. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Receives each line of both output streams while the command runs. */
  readonly onLine?: ((line: string) => void) | undefined;
}

export interface CommandResult {
  /** The command line, as a shell takes it. */
  readonly line: string;
  /** Null if the command was killed by a signal. */
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly timedOut: boolean;
  /** A one-line error: the end of the command's output, or how it exited; null on success. */
  readonly failure: string | null;
}

/**
 * Runs a command line to its end. Each `${}` becomes one word, or several for a list, whatever characters are in it.
 */
export type Sh = (
  pieces: TemplateStringsArray,
  ...words: readonly (string | readonly string[])[]
) => Promise<CommandResult>;

/** Creates a `$` like that of zx. It rejects only when the signal aborts, with its reason. */
export function sh({ env, timeoutMs, signal, onLine }: ShOptions): Sh {
  return async (pieces, ...words) => {
    // Imported lazily: most runs don't need zx, which adds 30 ms to start-up.
    const { $ } = await import('zx/core');
    signal?.throwIfAborted();
    const run = $({
      env,
      // The working directory may be root's home, which the state's owner cannot enter. So paths must be absolute.
      cwd: '/',
      nothrow: true,
      quiet: true,
      // A separate process group, so that the command's children can be killed with it.
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      shell: 'sh',
      prefix: '',
      quote: shellQuote,
    })(pieces, ...words);
    const endTrace = beginTrace(`run ${commandName(run.cmd)}`);
    // zx decodes each chunk separately, which garbles a character that spans two.
    for (const stream of [run.child?.stdout, run.child?.stderr]) stream?.setEncoding('utf8');
    if (onLine !== undefined)
      for (const input of [run.stdout, run.stderr]) createInterface({ input }).on('line', onLine);
    releasePipes(run.child);
    trackProcessGroup(run.pid);
    let timedOut = false;
    const kill = (): void => {
      if (run.pid !== undefined) killGroup(run.pid, 'SIGKILL');
    };
    const cancelDeadline = startTimer(timeoutMs, () => {
      timedOut = true;
      kill();
    });
    // The pipes may stay open for longer, which is no timeout.
    run.child?.once('exit', cancelDeadline);
    signal?.addEventListener('abort', kill, { once: true });
    try {
      const { exitCode, stdout, stderr, cause } = await waitingFor(
        `${run.cmd.split(' ', 1)[0]} to finish`,
        run,
      );
      endTrace(timedOut ? 'timed out' : `exit ${exitCode ?? 'by signal'}`);
      signal?.throwIfAborted();
      const ended = timedOut
        ? `timed out after ${formatDuration(timeoutMs)}`
        : plainText(stderr, 300) || (cause?.message ?? `exit ${exitCode ?? 'by signal'}`);
      const failure = exitCode === 0 ? null : ended;
      return { line: run.cmd, exitCode, stdout, stderr, timedOut, failure };
    } finally {
      cancelDeadline();
      untrackProcessGroup(run.pid);
      signal?.removeEventListener('abort', kill);
    }
  };
}

/** The program and its subcommand, `git fetch`. Other words may be URLs with credentials. */
function commandName(line: string): string {
  const [program = '', ...words] = line.replaceAll("'", '').split(' ');
  return `${program} ${words.find((word) => /^[a-z][a-z-]*$/.test(word)) ?? ''}`.trim();
}

/** Quotes a word for any POSIX shell, here or on another machine, whatever is in it. */
export function shellQuote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
