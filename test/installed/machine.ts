/**
 * A plain Debian 13 with Debian's Node.js, in memory and in its own namespaces, with only a loopback network. It needs
 * mmdebstrap, and root or sudo without a password.
 */

import assert from 'node:assert/strict';
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, renameSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { until } from '../support/e2e/stage.ts';
import { tempFolder } from '../support/observe/probe-helpers.ts';
import { SHOW } from '../support/switches.ts';

const PACKAGES = ['nodejs', 'adduser', 'cron', 'iputils-ping'];
const ARCHIVE = resolve('.build', `trixie-${PACKAGES.join('-')}.tar`);
/** After this time the archive is built again, with Debian's updates. */
const MAX_AGE_MS = 14 * 86_400_000;
const ENV = ['PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', 'HOME=/root', 'LANG=C.UTF-8', 'TERM=dumb'];

function asRoot(words: readonly string[], timeout: number): ChildProcessWithoutNullStreams {
  return process.getuid?.() === 0
    ? spawn('env', words, { timeout })
    : spawn('sudo', ['-n', ...words], { timeout });
}

let prepared: Promise<void> | undefined;

async function prepareArchive(): Promise<void> {
  if (Date.now() - (statSync(ARCHIVE, { throwIfNoEntry: false })?.mtimeMs ?? 0) < MAX_AGE_MS) return;
  const partial = `${ARCHIVE}.${process.pid}.tar`;
  const flags = ['--variant=apt', `--include=${PACKAGES.join(',')}`, '--dpkgopt=force-unsafe-io'];
  const child = asRoot(['unshare', '--mount', 'mmdebstrap', ...flags, 'trixie', partial], 900_000);
  const [log] = await Promise.all([text(child.stderr), text(child.stdout), once(child, 'close')]);
  assert.equal(
    child.exitCode,
    0,
    `this test needs root or sudo, mmdebstrap and debian-archive-keyring:\n${log}`,
  );
  renameSync(partial, ARCHIVE);
}

interface Expectation {
  readonly code?: number;
  /** Runs the line on a terminal, and types each text once its pattern is on the screen. */
  readonly keys?: readonly (readonly [RegExp, string])[];
}

/** Runs a shell line as root in /root, asserts its exit code, and returns its output. */
export type Shell = (line: string, expectation?: Expectation) => Promise<string>;

/** `files`: the content of /mnt, by name. */
export async function startMachine(t: TestContext, files: Readonly<Record<string, string>>): Promise<Shell> {
  await (prepared ??= prepareArchive());
  const folder = tempFolder(t);
  const [root, mnt] = [join(folder, 'root'), join(folder, 'mnt')];
  mkdirSync(root);
  for (const [name, path] of Object.entries(files))
    cpSync(path, join(mnt, name), { recursive: true, verbatimSymlinks: true });
  const spaces = ['--mount', '--pid', '--net', '--uts', '--ipc'];
  const script = ['sh', resolve('test/installed/machine.sh'), ARCHIVE, root, mnt];
  const first = asRoot(['unshare', ...spaces, '--fork', '--kill-child', ...script], 900_000);
  const errors = text(first.stderr);
  t.after(async () => {
    first.stdin.end();
    await errors;
  });
  const pid = String(await Promise.race([once(first.stdout, 'data'), errors])).trim();
  assert.match(pid, /^\d+$/);
  const enter = [
    'nsenter',
    `--target=${pid}`,
    ...spaces,
    '--root',
    '--wd',
    'env',
    '-i',
    '-C',
    '/root',
    ...ENV,
  ];

  return async (line, { code = 0, keys } = {}) => {
    const words =
      keys === undefined
        ? ['sh', '-ec', line]
        : ['script', '-qec', `stty cols 80; exec ${line}`, '/dev/null'];
    const child = asRoot([...enter, 'timeout', '--signal=KILL', '240', ...words], 300_000);
    let [output, seen] = ['', 0];
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (part: string) => (output += part));
    const closed = once(child, 'close');
    for (const [pattern, typed] of keys ?? []) {
      await until(
        () => pattern.test(output.slice(seen)) || child.exitCode !== null || child.signalCode !== null,
        300_000,
      );
      assert.match(output.slice(seen), pattern, `no ${pattern} from ${line}:\n${output}`);
      seen = output.length;
      child.stdin.write(typed);
    }
    await closed;
    if (SHOW) console.log(`# ${line}\n${output}`);
    assert.equal(child.exitCode, code, `${line}:\n${output}`);
    assert.doesNotMatch(output, /a bug|^\s+at .+:\d+/m);
    return output;
  };
}
