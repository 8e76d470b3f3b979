/** The entry point. Each command is loaded only when it runs. */

import '../lib/system/small-heap.ts';
import { setMaxListeners } from 'node:events';
import { fstatSync } from 'node:fs';
import { constants } from 'node:os';
import { main } from '../lib/cli/main.ts';
import { systemRuntime } from '../lib/cli/system-runtime.ts';
import { writeInBackground } from '../lib/cli/terminal/background-output.ts';
import { colorize, supportsColor } from '../lib/cli/terminal/color.ts';
import { openWaitLine } from '../lib/cli/terminal/wait-line.ts';
import { FORWARDED_STOP, runSelfAs } from '../lib/system/as-user.ts';
import { isUtf8, toAscii } from '../lib/tell/formats/ascii.ts';
import { errnoOf, EXIT, messageOf, type ExitCode } from '../lib/util/errors.ts';
import { redact } from '../lib/util/redact.ts';
import { oneLine } from '../lib/util/text.ts';
import { COMMANDS } from './commands.ts';

// A diagnostic report contains the whole environment, and so the secrets that `env:NAME` names.
Object.assign(process.report, {
  reportOnFatalError: false,
  reportOnSignal: false,
  reportOnUncaughtException: false,
});
// Reports a bug in one line without secrets. A stack trace could show the data in an error.
process.on('uncaughtException', (error) => {
  process.stderr.write(`proxwarden: unexpected: ${oneLine(redact(messageOf(error)))} (a bug)\n`);
  process.exit(EXIT.failed);
});
const controller = new AbortController();
// Every request and every check in flight listens to this signal.
setMaxListeners(0, controller.signal);
let signals = 0;
for (const name of ['SIGINT', 'SIGTERM'] as const)
  process.on(name, () => {
    signals += 1;
    controller.abort(new Error(`stopped by ${name}`));
    // A second Ctrl-C exits immediately, even if something hangs. The journal is already on disk.
    if (signals > 1) process.exit(128 + constants.signals[name]);
  });
process.on(FORWARDED_STOP, () => controller.abort(new Error('stopped by a signal')));
let unsaid = false;
/**
 * Records that output could not be written. A closed pipe, as in `proxwarden check-and-failover | head -1`, is
 * harmless. With a log on a full disk, the operator would miss messages.
 */
function noteFailure(error: unknown): void {
  if (error != null && errnoOf(error) !== 'EPIPE') unsaid = true;
}
// An output error never interrupts the command.
for (const stream of [process.stdout, process.stderr]) stream.on('error', noteFailure);
// A script runs no operation itself, and its output must keep its place among that of its children.
const terminalsWritten = writeInBackground(
  process.argv[2] === 'script' ? [] : [process.stdout, process.stderr].filter(({ isTTY }) => isTTY),
  noteFailure,
);

// The runners of Gitea and Forgejo give a job a terminal, but it only fills a log.
if (process.env['GITHUB_ACTIONS'] === 'true')
  for (const stream of [process.stdout, process.stderr]) stream.isTTY = false;

/**
 * Prepares text for a stream. A terminal gets colors, and ASCII if it lacks UTF-8 support. A file or a pipe gets the
 * text unchanged.
 */
function written(stream: NodeJS.WriteStream, text: string): string {
  const known = stream.isTTY && !isUtf8(process.env) ? toAscii(text) : text;
  return supportsColor(stream, process.env) ? colorize(known) : known;
}

const tty = process.stdout.isTTY && process.stderr.isTTY;
const waitLine = tty && process.env['TERM'] !== 'dumb' ? openWaitLine(process.stderr) : null;
process.on('exit', () => waitLine?.end());

function isOneLog(): boolean {
  const [out, err] = [fstatSync(1), fstatSync(2)];
  return out.dev === err.dev && out.ino === err.ino;
}

function print(stream: NodeJS.WriteStream, text: string): void {
  waitLine?.clear();
  stream.write(`${written(stream, text)}\n`);
}

/** With this variable a command runs as if on that node of the lab. The lab is loaded only then. */
const run: typeof main =
  (process.env['PROXWARDEN_LAB_NODE'] ?? '') === ''
    ? main
    : async (...args) => (await import('../lib/lab/cli/on-node.ts')).mainOnLabNode(...args);

void run(process.argv.slice(2), COMMANDS, {
  runtime: systemRuntime(),
  io: {
    out: (text) => print(process.stdout, text),
    err: (text) => print(process.stderr, text),
    tty,
    isOneLog: isOneLog(),
    // A width of 0 means unknown. A file or a pipe has no width, so nothing is truncated there.
    ascii: process.stdout.isTTY && !isUtf8(process.env),
    get columns() {
      return process.stdout.isTTY ? process.stdout.columns || 160 : 1000;
    },
  },
  signal: controller.signal,
  cwd: process.cwd(),
  runAs: process.geteuid?.() === 0 ? runSelfAs : undefined,
}).then(end);

/** A callback instead of top-level `await`, since the bundle is CommonJS (build.mjs). */
async function end(code: ExitCode): Promise<void> {
  process.exitCode = code;
  await terminalsWritten();
  // A pending DNS lookup or connection can't be cancelled, and would keep the process alive for seconds.
  process.stdout.write('', (outError) =>
    process.stderr.write('', (errError) => {
      noteFailure(outError);
      noteFailure(errError);
      if (unsaid && process.exitCode === EXIT.ok) process.exitCode = EXIT.failed;
      process.exit();
    }),
  );
}
