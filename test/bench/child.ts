/** Runs programs as users do, and measures their time. */

import { spawn } from 'node:child_process';
import { join } from 'node:path';

export interface Timed {
  readonly wallMs: number;
  /** User and system time, including the program's own children. */
  readonly cpuMs: number;
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface TimedOptions {
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Exit codes that count as success. Default: 0. */
  readonly codes?: readonly number[] | undefined;
}

/** The command line that cron and systemd use: node with the bundle. */
export const PROXWARDEN = [process.execPath, join(process.cwd(), 'dist', 'proxwarden.js')] as const;

const TIMES = /\nreal (\d+\.\d+) user (\d+\.\d+) sys (\d+\.\d+)\n$/;

/**
 * Runs a program to its end. bash measures the time, since Node doesn't report the time of a child's children. Throws if the
 * program fails.
 */
export async function timed(command: readonly string[], options: TimedOptions = {}): Promise<Timed> {
  const child = spawn(
    'bash',
    ['-c', 'TIMEFORMAT=$\'\\nreal %3R user %3U sys %3S\'; time "$@"', 'bash', ...command],
    {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { PATH: process.env['PATH'] ?? '', HOME: '/nonexistent', ...options.env },
    },
  );
  const [stdout, stderr] = [child.stdout, child.stderr].map(textOf);
  const code = await new Promise<number>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (exit) => resolve(exit ?? -1));
  });
  const said = stderr?.() ?? '';
  const [, real, user, sys] = TIMES.exec(said) ?? [];
  if (real === undefined || !(options.codes ?? [0]).includes(code))
    throw new Error(`${command.join(' ')}: exit ${code}\n${said.slice(-2000)}${stdout?.().slice(-2000)}`);
  return {
    wallMs: Number(real) * 1000,
    cpuMs: (Number(user) + Number(sys)) * 1000,
    code,
    stdout: stdout?.() ?? '',
    stderr: said.replace(TIMES, ''),
  };
}

function textOf(stream: NodeJS.ReadableStream): () => string {
  const parts: string[] = [];
  stream.setEncoding('utf8').on('data', (part: string) => void parts.push(part));
  return () => parts.join('');
}
