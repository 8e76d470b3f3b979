/** The entry: a list of commands, each loaded only when it runs. */
import { setMaxListeners } from 'node:events';
import { constants } from 'node:os';
import { main } from '../lib/cli/main.ts';
import { colorize, supportsColor } from '../lib/cli/terminal/color.ts';
import { EXIT, messageOf, type ExitCode } from '../lib/util/errors.ts';
import { redact } from '../lib/util/redact.ts';
import { systemRuntime } from '../lib/cli/system-runtime.ts';
import { isUtf8, toAscii } from '../lib/tell/formats/ascii.ts';
import { oneLine } from '../lib/util/text.ts';
import { COMMANDS } from './commands.ts';
import { openWaitLine } from '../lib/cli/terminal/wait-line.ts';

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
// Every request and every probe in flight listens to this signal.
setMaxListeners(0, controller.signal);
let signals = 0;
for (const name of ['SIGINT', 'SIGTERM'] as const)
  process.on(name, () => {
    signals += 1;
    controller.abort(new Error(`stopped by ${name}`));
    // A second Ctrl-C ends the process at once, whatever hangs. The journal is on disk.
    if (signals > 1) process.exit(128 + constants.signals[name]);
  });
let unsaid = false;
/**
 * Notes that output could not be written. With `proxwarden check-and-failover | head -1` the reader has gone, which is fine.
 * With a log on a full disk, somebody misses the messages.
 */
function noteFailure(error: NodeJS.ErrnoException | null | undefined): void {
  if (error != null && error.code !== 'EPIPE') unsaid = true;
}
// The program's work goes on in any case.
for (const stream of [process.stdout, process.stderr]) stream.on('error', noteFailure);

/** Prepares text for a stream. A terminal gets colours, and ASCII when it doesn't know UTF-8; a file or a pipe gets the text as it is. */
function written(stream: NodeJS.WriteStream, text: string): string {
  const known = stream.isTTY && !isUtf8(process.env) ? toAscii(text) : text;
  return supportsColor(stream, process.env) ? colorize(known) : known;
}

const tty = process.stdout.isTTY && process.stderr.isTTY;
const waitLine = tty && process.env['TERM'] !== 'dumb' ? openWaitLine(process.stderr) : null;
process.on('exit', () => waitLine?.end());

function print(stream: NodeJS.WriteStream, text: string): void {
  waitLine?.clear();
  stream.write(`${written(stream, text)}\n`);
}

void main(process.argv.slice(2), COMMANDS, {
  runtime: systemRuntime(),
  io: {
    out: (text) => print(process.stdout, text),
    err: (text) => print(process.stderr, text),
    tty,
    // 0: the terminal does not know its width. A file or a pipe has none, and nothing is cut there.
    ascii: process.stdout.isTTY && !isUtf8(process.env),
    get columns() {
      return process.stdout.isTTY ? process.stdout.columns || 160 : 1000;
    },
  },
  signal: controller.signal,
  cwd: process.cwd(),
}).then(end);

/** Not after an `await` above, since the bundle is CommonJS (build.mjs). */
function end(code: ExitCode): void {
  process.exitCode = code;
  // A name look-up or a connection that is still under way can't be cancelled, and would hold the process for seconds.
  process.stdout.write('', (outError) =>
    process.stderr.write('', (errError) => {
      noteFailure(outError);
      noteFailure(errError);
      if (unsaid && process.exitCode === EXIT.ok) process.exitCode = EXIT.failed;
      process.exit();
    }),
  );
}
