/** A first `init` as root on a node: its prompts, its plan, and the steps that it leaves for later. */

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { renderUnicodeCompact } from 'uqr';
import { container, LOCAL, LVM, NAS, nodeHome, PHONE } from './init-node-stage.ts';

const PBS = { ...NAS, id: 'pbs', type: 'pbs' };
const SECOND_POOL = { ...LVM, id: 'tank', type: 'zfspool' };

test('six prompts protect a cluster, with the buttons on a phone', async (t) => {
  const { run, stage, nodes, inventory, dir } = await nodeHome(t, {
    storages: [LOCAL, LVM, SECOND_POOL, NAS, PBS],
    jobs: [{ id: 'nightly', storage: 'pbs' }],
    backups: [101, 102].map((vmid) => ({ vmid, storage: 'pbs', age: '4h' })),
  });
  const { code, prompts, screen, text } = await run('init', PHONE);
  assert.deepEqual([code, prompts.length, nodes.installations], [0, 6, 1], screen.join('\n'));
  assert.doesNotMatch(prompts.join(), /address|password|fingerprint/i);
  const { clusters, guests, notify } = inventory();
  assert.deepEqual(clusters['home']?.shell, { kind: 'local' });
  assert.deepEqual(
    Object.values(guests).map(({ backup, failover }) => [backup.storage, failover.auto]),
    [
      ['pbs', false],
      ['pbs', false],
    ],
  );
  assert.ok(notify.to.some(({ via }) => via.kind === 'ntfy' && via.confirm === true));
  assert.ok(stage.labs.calls.some((call) => /^POST \S+\/lxc .*pool=proxwarden-drill/.test(call)));
  assert.match(text, /2 of 2 guests are ready/);

  const topic = readFileSync(join(dir, '..', 'home-ntfy.secret'), 'utf8').trim();
  assert.match(topic, /^http:\/\/10\.0\.0\.7\/pw-[0-9a-f]{32}$/);
  const name = new URL(topic).pathname.slice(1);
  assert.match(text, new RegExp(`Topic: +${name}\\s+Server: http://10\\.0\\.0\\.7\\s`));
  assert.match(prompts.join(), /lock your phone/);
  const log = stage.finish();
  for (const row of renderUnicodeCompact(`ntfy://10.0.0.7/${name}?secure=false`, { border: 2 }).split('\n'))
    assert.ok(log.includes(row), "the code contains the Android app's link");

  const steps = [...text.slice(text.indexOf('next steps')).matchAll(/`proxwarden (init [^`]+)`/g)];
  assert.deepEqual(
    steps.map(([, line]) => line),
    ['init --plugs', 'init --run-twice', 'init --frequent-backups'],
  );
  assert.equal((await run('init --run-twice', [[/run twice/, 'db']])).code, 0);
  assert.equal(inventory().guests['db']?.failover.proof, 'offline-accepted');
  const plugs = await run('init --plugs');
  assert.deepEqual([plugs.code, plugs.prompts.length], [0, 3]);
  assert.equal((await run('init --plugs', null)).code, 2);
  const rights = await run('init --rights');
  assert.deepEqual([rights.code, rights.prompts], [0, []]);
});

test('the plan fits 24 lines in a large cluster, and changes nothing if it is declined', async (t) => {
  const names = [1, 2, 3, 4, 5].map((n) => `proxmox-in-the-basement-${n}`);
  const pools = [1, 2, 3, 4, 5].map((n) => ({ ...LVM, id: `a-pool-with-a-long-name-${n}` }));
  const { run, stage, dir } = await nodeHome(t, {
    nodes: ['pve2', ...names],
    storages: [...pools, NAS],
    containers: pools.map(({ id }, n) => container(101 + n, `guest${n}`, names[n] ?? '', id)),
  });
  const { code, prompts, screen, text } = await run('init', [[/Apply/, 'no']]);
  const plan = screen.slice(
    screen.findIndex((line) => line.includes('will make these changes')),
    screen.indexOf(prompts[0] ?? '') + 1,
  );
  assert.ok(plan.length > 10 && plan.length <= 24, plan.join('\n'));
  assert.match(text, /service runs as root.* gets root on the nodes.*`proxwarden init --dry-run`/);
  assert.deepEqual([code, prompts.length, existsSync(dir)], [2, 1, false]);
  assert.deepEqual(readdirSync(join(stage.folder, 'inventory')), []);
  assert.deepEqual(
    stage.labs.calls.filter((call) => !/^GET|access\/ticket/.test(call)),
    [],
  );
  assert.match((await run('init --dry-run')).text, /VM\.PowerMgmt/);
});

for (const [what, world, extra] of [
  ['nothing', {}, []],
  ['a missing job and missing backups', { jobs: [], backups: [] }, [/Create the job/]],
  [
    'two storages with all backups',
    { storages: [LVM, NAS, PBS], jobs: ['nas', 'pbs'].map((storage) => ({ id: storage, storage })) },
    [/Backup storage/],
  ],
] as const)
  test(`with Enter, nothing goes to ntfy, and ${what} adds a prompt`, async (t) => {
    const { run, stage, inventory } = await nodeHome(t, world);
    const { code, prompts, text } = await run('init');
    assert.deepEqual([code, prompts.length], [0, 3 + extra.length], text);
    for (const pattern of extra) assert.match(prompts.join(), pattern);
    assert.deepEqual([inventory().notify.to.map(({ name }) => name), stage.ntfy.received], [['proxmox'], []]);
  });

test('init --all-nodes --yes needs no endpoint or password without a terminal', async (t) => {
  const { run, nodes, inventory } = await nodeHome(t);
  const { code, text } = await run('init --all-nodes --yes', null);
  assert.deepEqual([code, nodes.installations], [0, 1], text);
  assert.deepEqual(Object.keys(inventory().guests).toSorted(), ['db', 'web']);
});

for (const line of ['init --yes', 'init --all-nodes=false'])
  test(`${line} installs nothing on other nodes`, async (t) => {
    const { run, dir } = await nodeHome(t);
    const { text, prompts } = await run(line);
    assert.match(text, /2 of 2 guests are ready/);
    assert.doesNotMatch(prompts.join(), /Address|Password|all nodes/);
    assert.equal(existsSync(dir), false);
  });
