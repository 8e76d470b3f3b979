/** What an owner does with `init` after the first setup: add guests, and replace the token. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { password } from '../../secrets.ts';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';
import { SHOW } from '../../support/switches.ts';

const NEXT_DAY = ['wait 1441m', 'cron 2'];
const FILE = 'inventory/home.yaml';
const TOKEN = '/access/users/proxwarden@pve/token/cli';
const MAIL = `notify:
  to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: proxwarden@example.org, to: me@example.org }]`;

async function home(t: TestContext, more = {}) {
  const world = WorldFile.parse({
    rootLogin: true,
    scheduler: 'quiet',
    outside: ['10.0.0.1:0'],
    containers: [{ vmid: 101, name: 'web', node: 'pve1', serves: ['http 10.0.0.101:80'] }],
    jobs: [{ id: 'nightly', storage: 'nas' }],
    backups: [{ vmid: 101, age: '4h' }],
    ...more,
  });
  const stage = new Stage(world, { inventory: '' });
  stage.certificatesEnd = stage.clock.now() + 700 * 86_400_000;
  t.after(() => {
    if (SHOW) console.log(stage.finish());
    stage.close();
  });
  const path = (name: string) => join(stage.folder, name);
  const steps = async (...all: string[]) => {
    for (const step of all) await carryOut(stage, step);
  };
  const asRoot = `--password-file ${path('password')}`;
  const first = `--endpoint https://10.0.0.11:8006`;
  writeFileSync(path('password'), password('root'), { mode: 0o600 });
  rmSync(path('inventory/home.yaml'));
  const pin = Array(32).fill('AB').join(':');
  // With --json, `init` installs no service.
  await steps(
    `run init --json --yes ${first} --fingerprint ${pin} ${asRoot} --token-file ${path('token')}`,
    'expect exit 0',
  );
  writeFileSync(path('inventory/notify.yaml'), MAIL);
  await steps('cron 2');
  return {
    path,
    steps,
    asRoot,
    again: `run init ${first}`,
    read: (name: string) => readFileSync(path(name), 'utf8'),
    names: () => Object.keys(loadInventory(path('inventory')).guests).toSorted(),
    mails: (about: RegExp) =>
      stage.mails
        .splice(0)
        .map(({ subject, text }) => `${subject}\n${text}`)
        .filter((mail) => about.test(mail)),
    create: (vmid: number, name: string) =>
      steps(
        `api POST /nodes/pve1/lxc vmid=${vmid} ostemplate=${stage.backup(101, 1)} restore=1 storage=local unique=1 hostname=${name}`,
        'wait 2m',
        `api PUT /nodes/pve1/lxc/${vmid}/config net0=name=eth0,bridge=vmbr0,hwaddr=BC:24:11:0F:0F:${vmid - 90},ip=10.0.0.${vmid}/24`,
        `start ${vmid} by hand`,
        'wait 20s',
      ),
  };
}

test('a new guest is announced once, and is named when its node fails', async (t) => {
  const { create, steps, mails } = await home(t);
  await create(103, 'wiki');
  await steps(...NEXT_DAY, ...NEXT_DAY);
  assert.equal(mails(/wiki/).length, 1);
  await steps('kill pve1', 'cron 5');
  assert.match(mails(/wiki/).join(), /pve1 is down/);
});

test('the announced command adds only that guest, which inherits the defaults', async (t) => {
  const { create, steps, mails, names, read } = await home(t);
  await create(103, 'wiki');
  await steps(...NEXT_DAY);
  await create(104, 'scratch');
  await steps(`run ${/`proxwarden (init --add[^`]+)`/.exec(mails(/wiki/).join())?.[1]}`, 'expect exit 0');
  assert.deepEqual(names(), ['web', 'wiki']);
  assert.doesNotMatch(read('inventory/home-2.yaml'), /storage/i);
});

for (const polls of [[], ['cron']])
  test(`a guest that is removed after ${polls.length} polls returns only by name`, async (t) => {
    const { create, steps, mails, names, path, again } = await home(t);
    await create(103, 'wiki');
    await steps(again, ...polls);
    rmSync(path('inventory/home-2.yaml'));
    await steps('cron', 'wait 12000m', 'cron 2');
    assert.deepEqual(mails(/init --add/), []);
    await create(104, 'blog');
    await steps(again, 'expect said /init --add 103/');
    assert.deepEqual(names(), ['blog', 'web']);
    await steps('run init --add wiki');
    assert.deepEqual(names(), ['blog', 'web', 'wiki']);
  });

test('a guest with the vmid of a deleted one is new', async (t) => {
  const { create, steps, mails } = await home(t);
  await create(103, 'wiki');
  await steps(...NEXT_DAY, 'stop 103 by hand', 'wait 1m', 'destroy 103 by hand', 'wait 1m', 'cron');
  await create(103, 'blog');
  await steps(...NEXT_DAY);
  assert.equal(mails(/blog/).length, 1);
});

test('--add names all its problems, and writes nothing', async (t) => {
  const { create, steps, names } = await home(t);
  for (const vmid of [103, 104]) await create(vmid, 'twin');
  await steps('run init --add 103 web twin 999', 'expect exit 2');
  await steps('expect said /web is already.*103 and 104.*no guest 999/');
  assert.deepEqual(names(), ['web']);
});

type Home = Awaited<ReturnType<typeof home>>;
const LOSSES: Record<string, (home: Home) => unknown> = {
  'its file is deleted': ({ path }) => rmSync(path('token')),
  'its file is empty': ({ path }) => writeFileSync(path('token'), ''),
  'it is deleted': ({ steps }) => steps(`api DELETE ${TOKEN}`),
  'its user is deleted': ({ steps }) => steps('api DELETE /access/users/proxwarden@pve'),
  'a replacement has failed halfway': ({ steps, asRoot }) =>
    steps('1 times /POST .*token/ answers lost', `run init --new-token ${asRoot}`, 'expect exit 1'),
};
const POLICY = {
  version: '9.3.1',
  policies: { 'token-policy': { 'require-expiry': 1, 'require-privilege-separation': 1 } },
};

for (const [loss, cause] of Object.entries(LOSSES))
  for (const world of [{}, POLICY])
    test(`the alert's command replaces the token if ${loss}${world === POLICY ? ', under a policy' : ''}`, async (t) => {
      const own = await home(t, world);
      const { steps, mails, asRoot, read, path } = own;
      await cause(own);
      const poll = world === POLICY ? 'cron 2' : 'cron 2 --for 15s --every 10s';
      await steps(poll, 'wait 10m', poll);
      const command = /`proxwarden (init --new-token[^`]*)`/.exec(mails(/token/).join())?.[1];
      assert.ok(command !== undefined, 'no alert names the command');
      await steps(`run ${command} ${asRoot} --yes`, 'expect exit 0', 'run backup web', 'expect exit 0');
      assert.match(read('token'), /^proxwarden@pve!cli=/);
      assert.equal(statSync(path('token')).mode & 0o777, 0o600);
    });

test('a new token revokes the old one, but not in a dry run', async (t) => {
  const { steps, asRoot, read, path } = await home(t);
  const old = read('token');
  await steps(`run init --new-token ${asRoot} --dry-run`, 'run check', 'expect exit 0');
  assert.equal(read('token'), old);
  await steps(`run init --new-token ${asRoot}`, 'run check', 'expect exit 0');
  writeFileSync(path('token'), old);
  await steps('run check', 'expect said /rejects the token/');
});

test('a file that contains something else is not overwritten', async (t) => {
  const { steps, asRoot, read, path } = await home(t);
  writeFileSync(path('token'), 'notes');
  await steps(`run init --new-token ${asRoot}`, 'expect exit 2');
  assert.equal(read('token'), 'notes');
});

test('a token from a variable is written to a file that the operator names', async (t) => {
  const { steps, asRoot, read, path } = await home(t);
  writeFileSync(
    path('inventory/home.yaml'),
    read('inventory/home.yaml').replace(/token: file:.*/, 'token: env:LOST'),
  );
  await steps(`run init --new-token ${asRoot}`, 'expect exit 2');
  await steps(`run init --new-token ${asRoot} --token-file ${path('new')}`, 'expect said /set LOST/');
  assert.match(read('new'), /^proxwarden@pve!cli=/);
});

const AT_TERMINAL = ['answer y', 'run init --cluster home', 'expect exit 0'];
const DECLINED = [['run init --yes'], ['run init'], ['answer n', 'run init --cluster home']];

test('a stricter form of the checks that init once wrote needs consent at a terminal', async (t) => {
  const serves = [3306, 5432, 6379].map((port) => `tcp 10.0.0.101:${port}`);
  const { steps, read, path } = await home(t, {
    containers: [{ vmid: 101, name: 'db', node: 'pve1', serves }],
  });
  // The owner has edited the last check.
  const wanted = read(FILE).replace(/tcp: .*6379.*/, "{ tcp: '10.0.0.101:6379', attempts: 5 }");
  const old = wanted.replaceAll(/\{ address: (\S+), .*? \}/g, '$1');
  assert.notEqual(old, wanted);
  writeFileSync(path(FILE), old);
  for (const declined of DECLINED) await steps(...declined, 'expect exit 0', 'expect said /reply: true/');
  assert.equal(read(FILE), old);
  await steps(...AT_TERMINAL);
  assert.equal(read(FILE), wanted);
});

for (const [what, edit, expected] of [
  ['is as init wrote it', (text) => text, ['protect', 'http']],
  ['has no check', (text) => text.replace(/ +checks:\n +- ping.*\n/, ''), ['protect', 'http']],
  [
    'has the owner’s check',
    (text) => text.replace(/ping: 10.0.0.102/, 'tcp: 10.0.0.102:80'),
    ['protect', 'tcp'],
  ],
  ['has lost its remark', (text) => text.replace(/.*was not running.*\n/, ''), ['off', 'ping']],
] satisfies [string, (text: string) => string, string[]][])
  test(`a guest that was stopped at first, and whose entry ${what}, ends with ${expected.join(' and ')}`, async (t) => {
    const containers = ['web', 'wiki', 'spare'].map((name, index) => ({
      vmid: 101 + index,
      name,
      node: 'pve1',
      running: index === 0,
      serves: [`http 10.0.0.${101 + index}:80`],
    }));
    const { steps, read, path } = await home(t, { containers });
    const old = edit(read(FILE));
    writeFileSync(path(FILE), old);
    await steps('start 102 by hand', 'wait 1m', 'run init --yes');
    assert.equal(read(FILE), old);
    await steps(...AT_TERMINAL);
    const { wiki, spare } = loadInventory(path('inventory')).guests;
    assert.deepEqual([wiki?.mode, wiki?.checks.map(({ kind }) => kind).join()], expected);
    assert.deepEqual([spare?.mode, read(FILE).match(/was not running/g)?.length], ['off', 1]);
  });

test('with a root shell, the comment of an SSH check lists the other ports', async (t) => {
  const serves = [22, 22_000, 8384].map((port) => `tcp 10.0.0.101:${port}`);
  const { steps, read, path, create } = await home(t, {
    containers: [{ vmid: 101, name: 'sync', node: 'pve1', serves }],
  });
  assert.doesNotMatch(read(FILE), /8384/);
  writeFileSync(path(FILE), `${read(FILE)}\nshell: local\n`);
  await create(103, 'wiki');
  await steps('run init --add wiki', 'expect exit 0');
  assert.match(read('inventory/home-2.yaml'), /:22, reply.*REVIEW: .*listens on 8384 and 22000/);
  assert.equal(loadInventory(path('inventory')).guests['wiki']?.checks.length, 1);
});
