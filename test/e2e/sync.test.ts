/** Tests `sync` beside polls and operations, under kill -9, and as `install` schedules it. */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { cluster, git, guest, publish, repository, write } from '../integration/sync/repository.ts';
import { scratchFolder } from '../scratch.ts';
import { inProcess, openInside } from '../support/e2e/in-process.ts';
import { COMMAND, proxwarden, told, until } from '../support/e2e/stage.ts';
import { listen, tempFolder } from '../support/observe/probe-helpers.ts';

const AS_ROOT = { skip: process.getuid?.() !== 0 && 'needs root' };
/** `install` refuses a program that the service's private /tmp would hide. */
const INSTALLABLE = {
  skip: AS_ROOT.skip || (/^(\/var)?\/tmp\//.test(process.cwd()) && 'needs a clone outside /tmp'),
};

test('the service reports commits, and is disturbed by neither a commit nor a hung fetch', async (t) => {
  const stage = await openInside(t);
  const { dir, folder } = stage;
  const yaml = readFileSync(join(dir, 'home.yaml'), 'utf8');
  write(dir, {
    '.gitignore': '.lab\n',
    'home.yaml': yaml.replace('after: [hooks/log-failover.sh]', 'before: [wait.sh]\n      after: [old.sh]'),
    'wait.sh': `#!/bin/sh\ntouch ${folder}/waiting\nuntil [ -e ${folder}/go ]; do sleep 0.1; done\n`,
    'old.sh': `#!/bin/sh\ntouch ${folder}/old-hook-ran\n`,
    'notify.yaml': 'notify: { to: [exec: notify.sh] }\n',
    'notify.sh': `#!/bin/sh\ncat >> ${folder}/heard\n`,
  });
  const push = publish(dir, folder, '');
  const first = git(dir, 'rev-parse', '--short=8', 'HEAD');
  const run = async (...words: string[]): Promise<string> => {
    const ran = await stage.run(...words);
    assert.equal(ran.code, 0, told(ran));
    return ran.stdout + ran.stderr;
  };
  push({ 'bad.yaml': 'nonsense: 1\n' });
  assert.equal((await stage.run('sync')).code, 2);
  await run('check-and-failover');
  assert.match(await run('status'), /warning: commit \w+ was not applied: .*bad\.yaml/);

  // The commit deletes a hook of an operation, which is then resumed with the new inventory.
  const second = push({
    'bad.yaml': null,
    'old.sh': null,
    'home.yaml': yaml.replace('mode: observe', 'mode: protect'),
  });
  await proxwarden(['failover', 'dns', '--planned', '--yes', '--inventory', dir, '--state', stage.state], {
    async meanwhile(child) {
      await until(() => existsSync(join(folder, 'waiting')));
      await run('sync').finally(() => write(folder, { go: '' }));
      child.kill('SIGKILL');
    },
  });
  const forge = createServer();
  git(dir, 'remote', 'set-url', 'origin', `http://127.0.0.1:${await listen(t, forge)}/`);
  const hung = stage.run('sync');
  await once(forge, 'request');
  assert.equal((await proxwarden(['sync', '--inventory', dir])).code, 75);
  await run('check-and-failover');
  await run('check-and-failover');
  forge.closeAllConnections();
  assert.equal((await hung).code, 5);
  assert.ok(existsSync(join(folder, 'old-hook-ran')));

  const heard = readFileSync(join(folder, 'heard'), 'utf8').trim().split('\n');
  for (const text of ['was not applied', 'Gained protection: wiki'])
    assert.equal(heard.filter((message) => message.includes(text)).length, 1, heard.join('\n'));
  const id = /failover.*(op-[\w-]+)/.exec(await run('history', 'dns'))?.[1] ?? '';
  assert.match(await run('history', '--operation', id), new RegExp(`inventory +commit ${first}\n`));
  write(dir, { 'hooks/log-failover.sh': '#!/bin/sh\n' });
  for (const words of ['status', 'report --offline', 'report --offline --format html'])
    assert.ok(
      (await run(...words.split(' '))).includes(`commit ${second.slice(0, 8)}, edited locally`),
      words,
    );
});

for (const moment of ['between two files', 'after the last file'])
  test(`after kill -9 ${moment}, polls see the old inventory until the next sync`, async (t) => {
    const { folder, clone, dir, push, sync, guests, titles } = repository(t, {
      'web.yaml': guest('web', 101, 'hooks: { after: [hook.sh] }'),
      'hook.sh': '#!/bin/sh\n',
    });
    push({ 'db.yaml': guest('db', 102), 'web.yaml': guest('www', 101), 'hook.sh': null });
    // The real git stops itself in a filter, or its wrapper does afterwards.
    const stop = `echo $MERGE > ${folder}/pid; mv ${folder}/pid ${folder}/stopped; sleep 20`;
    const isBetween = moment === 'between two files';
    write(folder, {
      'bin/git': `#!/bin/sh\nPATH=\${PATH#*:}\ncase "$*" in *--ff-only*) ;; *) exec git "$@";; esac
export MERGE=$(cut -d' ' -f5 /proc/$$/stat)\ngit -c filter.stop.smudge='${isBetween ? stop : 'cat'}' "$@"\n${stop}\n`,
      'clone/.git/info/attributes': 'web.yaml filter=stop\n',
    });
    await proxwarden(['sync', '--inventory', dir], {
      env: { PATH: `${folder}/bin:${process.env['PATH'] ?? ''}` },
      async meanwhile(child) {
        await until(() => existsSync(join(folder, 'stopped')));
        child.kill('SIGKILL');
        const group = Number(readFileSync(join(folder, 'stopped'), 'utf8'));
        assert.ok(group > 1);
        process.kill(-group, 'SIGKILL');
      },
    });
    assert.deepEqual(readdirSync(dir), ['db.yaml', 'home.yaml', ...(isBetween ? [] : ['web.yaml'])]);
    assert.deepEqual(guests(), ['web']);
    if (isBetween) {
      write(dir, { 'web.yaml': guest('edited', 101) });
      await sync(4);
      assert.deepEqual(guests(), ['edited']);
      git(dir, 'checkout', 'web.yaml');
    }
    await sync();
    assert.deepEqual([guests(), git(clone, 'status', '--short')], [['db', 'www'], '']);
    assert.match(titles()?.at(-1) ?? '', /inventory commit was applied$/);
  });

// Every Debian has these users. `daemon` runs the service.
for (const owner of ['root', 'bin', 'daemon'])
  test(
    `the cron job syncs a clone of ${owner}, once the service can read the new secret`,
    AS_ROOT,
    async (t) => {
      const { folder, clone, dir, token, push } = repository(t);
      const bin = join(folder, 'dist', 'proxwarden.js');
      cpSync(dirname(COMMAND), dirname(bin), { recursive: true });
      write(folder, { 'package.json': '{"type":"module"}' });
      cpSync(token, `${token}2`);
      const commit = push({ 'home.yaml': cluster(`file:${token}2`) });
      execFileSync('chown', ['-R', `${owner}:`, clone, join(folder, 'forge')]);
      execFileSync('chown', ['daemon', token]);
      const run = (...words: string[]) =>
        proxwarden([...words, '--inventory', dir, '--state', join(folder, 'state')], {
          bin,
          env: { NODE_OPTIONS: undefined },
        });
      const installed = await run('install', '--sync', '--cron', '--dir', folder, '--user', 'daemon');
      assert.equal(installed.code, 0, told(installed));
      assert.match(
        installed.stderr,
        /whoever can push to the branch main of .* gets the service's privileges/,
      );

      const refused = await run('sync', '--service', join(folder, 'proxwarden'));
      assert.match(refused.stderr, /token2 is not readable by user daemon/);
      execFileSync('chown', ['daemon', `${token}2`]);
      const [, user = '', line = ''] =
        /\* (\w+) sleep 45; (.*) \| logger/.exec(readFileSync(join(folder, 'proxwarden-sync'), 'utf8')) ?? [];
      const job = spawnSync('runuser', ['-u', user, '--', 'sh', '-c', line], {
        cwd: '/',
        env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
      });
      assert.match(String(job.stdout), /^applied/);
      assert.equal(user, owner);
      assert.equal(String(execFileSync('find', [clone, '!', '-user', owner])), '');
      assert.match(told(await run('status')), new RegExp(`inventory: commit ${commit.slice(0, 8)}\n`));
    },
  );

test(
  "sync is opt-in, respects the unit's sandbox, and ends with --sync=false or uninstall",
  INSTALLABLE,
  async (t) => {
    const { folder, clone, dir, push, sync, revision } = repository(t, {}, scratchFolder('sync'));
    const units = join(folder, 'units');
    mkdirSync(units);
    const filesAfter = async (...words: string[]): Promise<number> => {
      const ran = await inProcess([
        ...words,
        '--systemd',
        '--dir',
        units,
        '--inventory',
        dir,
        '--state',
        join(clone, 'state'),
      ]);
      assert.equal(ran.code, 0, told(ran));
      return readdirSync(units).length;
    };
    assert.equal(await filesAfter('install', '--user', 'root'), 2);
    assert.equal(await filesAfter('install', '--sync'), 4);
    assert.equal(await filesAfter('install'), 4);
    assert.equal(git(clone, 'check-ignore', 'state'), 'state');

    const hidden = tempFolder(t);
    write(hidden, { token: 'x' });
    push({ 'home.yaml': cluster(`file:${hidden}/token`) });
    assert.match(
      await sync(2, '--service', join(units, 'proxwarden.service')),
      /hidden by the service's sandbox/,
    );
    execFileSync('chown', ['daemon', clone]);
    assert.match(await sync(2), /git refuses[^]*`chown 0 /);

    assert.equal(await filesAfter('install', '--sync=false'), 2);
    assert.equal(revision(), undefined);
    await filesAfter('install', '--sync');
    assert.equal(await filesAfter('uninstall'), 0);
  },
);
