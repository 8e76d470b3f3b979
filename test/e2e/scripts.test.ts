/** Runs the files of scripts/ in this clone, as an owner does: directly, and under zx. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { test } from 'node:test';
import { COMMANDS } from '../../scripts/commands.ts';
import { COMMAND, NO_HOME, openStage, until } from '../support/e2e/stage.ts';
import { PROXWARDEN_TEST_NODES } from '../support/switches.ts';

const TOOLKIT = ['check', 'decide', 'backup', 'restore', 'failover', 'check-and-failover'];
const ZX = resolve('node_modules/.bin/zx');
/** Releases that run TypeScript without a loader. */
const NEWER_NODES = (PROXWARDEN_TEST_NODES ?? '').split(':').filter((path) => path !== '');

interface Result {
  readonly code: unknown;
  readonly stdout: string;
  readonly stderr: string;
}

/** `node`: the Node.js that a shebang finds. */
function run([file = '', ...words]: readonly string[], node = process.execPath, env = {}): Promise<Result> {
  const options = {
    env: { PATH: `${dirname(node)}:${process.env['PATH']}`, HOME: NO_HOME, ...env },
    timeout: 120_000,
  };
  return new Promise((done) => {
    execFile(file, words, options, (error, stdout, stderr) =>
      done({ code: error?.code ?? 0, stdout, stderr }),
    );
  });
}

test('each of the six scripts runs directly, with the output and exit code of the built program', async () => {
  const lines = [['--help'], ['--version'], ['db', '--dry-run=yes'], ['db', '--inventory', '/nowhere']];
  for (const [index, name] of TOOLKIT.entries()) {
    const words = lines[index % lines.length] ?? [];
    assert.deepEqual(await run([`scripts/${name}.ts`, ...words]), await run([COMMAND, name, ...words]));
  }
});

test('under zx, the scripts poll and recover a guest, also in a background process', async (t) => {
  const stage = await openStage(t, { speed: 20 });
  const places = ['--inventory', stage.dir, '--state', stage.state];
  const withLoader = { NODE_OPTIONS: '--import=tsx' };
  const quiet = await run([ZX, 'scripts/check-and-failover.ts', '--quiet', ...places], undefined, withLoader);
  assert.deepEqual([quiet.code, quiet.stdout], [0, ''], quiet.stderr);
  for (const node of NEWER_NODES) {
    const { code, stdout, stderr } = await run([ZX, 'scripts/check.ts', 'db', ...places], node);
    assert.equal(code, 0, stderr);
    assert.match(stdout, /^db +protect +healthy/m);
  }

  await stage.nodeDies('pve1');
  const detached = await run(
    [ZX, 'scripts/check-and-failover.ts', '--detach', ...places],
    undefined,
    withLoader,
  );
  assert.match(detached.stderr, /dns: failover started/);
  await until(() => stage.running().includes('dns'), 120_000);
  // Keeps the background process from outliving the lab.
  assert.equal((await stage.run('pause', '--wait')).code, 0);
});

test('every other file runs its command, or refuses to be started', async () => {
  const modules = ['', 'ci']
    .flatMap((folder) => readdirSync(join('scripts', folder)).map((name) => join('scripts', folder, name)))
    .filter((file) => file.endsWith('.ts') && file !== 'scripts/proxwarden.ts');
  const commands = Object.keys(COMMANDS).map((name) => `scripts/${name === 'ci' ? 'ci/main' : name}.ts`);
  for (const file of [...modules, 'scripts/package/apt-repository.ts']) {
    const call = commands.includes(file) ? 'runIfMain' : 'refuseIfMain';
    assert.match(readFileSync(file, 'utf8'), new RegExp(`\\n${call}\\(import\\.meta\\.url.*\\n$`), file);
  }
  const start = (file: string, ...words: string[]) => run([process.execPath, '--import=tsx', file, ...words]);
  assert.match((await start('scripts/ci/main.ts', '--help')).stdout, /^proxwarden ci <job>/);
  const { code, stderr } = await start('scripts/commands.ts');
  assert.equal(code, 2);
  assert.match(stderr, /commands\.ts is not a command/);
});
