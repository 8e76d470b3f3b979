/** Runs `proxwarden` on a pseudo-terminal created by `script`, and answers its prompts. */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { COMMAND, until } from './stage.ts';

export const haveTerminal = spawnSync('script', ['--version']).status === 0;

export interface Talk {
  /** Everything that was on the screen. */
  readonly screen: string;
  /** The same text with the sequences that move the cursor. */
  readonly raw: string;
  readonly code: number | null;
}

/** The text to type (`\u0003` is Ctrl-C), or a function that gets the process id. */
export type Answer = string | ((pid: number) => void);

/** Resizes the terminal of a process, as a user does by resizing the window. */
export function resize(pid: number, { columns, rows }: { columns: number; rows: number }): void {
  spawnSync('stty', ['-F', `/proc/${pid}/fd/0`, 'cols', String(columns), 'rows', String(rows)]);
}

/** Runs the command, and gives each answer once its question is on the screen. */
export async function talk(
  words: readonly string[],
  answers: readonly (readonly [question: RegExp, answer: Answer])[],
  options: {
    cwd: string;
    home?: string;
    columns?: number;
    /** Default: the built command. */
    bin?: string;
    /** A command line that starts the program, for example in its own namespaces. */
    within?: string;
  },
): Promise<Talk> {
  const command = [process.execPath, options.bin ?? COMMAND, ...words].map((word) => `'${word}'`).join(' ');
  const inside = `${options.within ?? ''} ${command}`;
  const child = spawn(
    'script',
    ['-qec', `stty cols ${options.columns ?? 200} rows 50; exec ${inside}`, '/dev/null'],
    {
      cwd: options.cwd,
      env: { PATH: process.env['PATH'], HOME: options.home ?? options.cwd, TERM: 'xterm', NO_COLOR: '1' },
      stdio: ['pipe', 'pipe', 'ignore'],
    },
  );
  let screen = '';
  let seen = 0;
  child.stdout.setEncoding('utf8').on('data', (text: string) => (screen += text));
  const closed = once(child, 'close');
  const limit = setTimeout(() => child.kill('SIGKILL'), 180_000);
  try {
    for (const [question, answer] of answers) {
      await until(() => question.test(screen.slice(seen)) || child.exitCode !== null, 60_000).catch(() =>
        assert.fail(`timed out waiting for ${question}:\n${plain(screen.slice(seen))}`),
      );
      assert.match(screen.slice(seen), question, screen);
      seen = screen.length;
      if (typeof answer === 'string') child.stdin.write(answer === '\u0003' ? answer : `${answer}\r`);
      else answer(Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8')));
    }
    await closed;
  } finally {
    clearTimeout(limit);
    child.kill('SIGKILL');
  }
  return { screen: plain(screen), raw: screen, code: child.exitCode };
}

/** Removes the sequences that move the cursor. */
function plain(text: string): string {
  // oxlint-disable-next-line no-control-regex
  return text.replaceAll(/\u001b\[[0-9;?]*[A-Za-z]/g, '').replaceAll('\r', '');
}
