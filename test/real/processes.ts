/** Runs the installed command as a process, with pipes or at a terminal. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { shellQuote } from '../../lib/system/sh.ts';
import type { Answers, Process } from './driver.ts';

const LIMIT_MS = 20 * 60_000;
/** Node's readline clears the line, prints the question, and places the cursor. */
// oxlint-disable-next-line no-control-regex
const QUESTION = /\u001b\[1G\u001b\[0J([^\u001b]+)\u001b\[\d+G/;

interface Options {
  /** The working directory and home. */
  readonly directory: string;
  readonly answers: Answers | undefined;
  readonly log: (text: string) => void;
}

export function startProcess(command: readonly string[], { directory, answers, log }: Options): Process {
  const atTerminal = `stty cols 1000 rows 50; exec ${command.map(shellQuote).join(' ')}`;
  const [file = '', ...args] = answers === undefined ? command : ['script', '-qec', atTerminal, '/dev/null'];
  const env = { PATH: process.env['PATH'], HOME: directory, TERM: 'xterm', LANG: 'C.UTF-8', NO_COLOR: '1' };
  const child = spawn(file, args, { cwd: directory, env });
  let [stdout, output, unanswered] = ['', '', ''];
  let wasKilled = false;
  const kill = (): void => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    wasKilled = true;
    // Under `script`, ProxWarden is the child's child.
    const inner = answers === undefined ? '' : readProc(`${child.pid}/task/${child.pid}/children`);
    if (inner === '') child.kill('SIGKILL');
    else killPid(Number.parseInt(inner, 10));
  };
  const print = (text: string): void => {
    output += text;
    if (answers === undefined) log(text.trimEnd());
  };
  child.stderr.setEncoding('utf8').on('data', print);
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
    print(text);
    if (answers === undefined) return;
    unanswered += text;
    const question = QUESTION.exec(unanswered)?.[1];
    if (question === undefined) return;
    unanswered = '';
    const reply = answers.find(([pattern]) => pattern.test(question))?.[1];
    if (reply !== undefined) return void child.stdin.write(`${reply}\r`);
    output += `\nthe sequence has no answer to: ${question}`;
    kill();
  });
  const limit = setTimeout(kill, LIMIT_MS);
  const ended = once(child, 'close').then(() => {
    clearTimeout(limit);
    if (answers !== undefined) log(plain(output).trimEnd());
    const code = wasKilled ? null : child.exitCode;
    log(`exit ${code}`);
    return { code, stdout: plain(stdout), output: plain(output) };
  });
  return { ended, output: () => plain(output), kill };
}

/** Kills what is left of the commands that were given this private directory, including the operations that they detached. */
export function killProcessesOf(directory: string): void {
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name)))
    if (readProc(`${pid}/cmdline`).includes(`\0--state\0${directory}/`)) killPid(Number(pid));
}

/** The text without control sequences, and without what a carriage return has overwritten. */
function plain(text: string): string {
  return stripVTControlCharacters(text)
    .replaceAll(/\r+\n/g, '\n')
    .replaceAll(/[^\n]*\r/g, '');
}

function readProc(path: string): string {
  return unlessGone(() => readFileSync(`/proc/${path}`, 'utf8')) ?? '';
}

function killPid(pid: number): void {
  unlessGone(() => process.kill(pid, 'SIGKILL'));
}

/** A process may end at any moment. */
function unlessGone<T>(work: () => T): T | null {
  try {
    return work();
  } catch (error) {
    if (error instanceof Error && 'code' in error && ['ENOENT', 'ESRCH'].includes(String(error.code)))
      return null;
    throw error;
  }
}
