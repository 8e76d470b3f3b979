/** Tests the decisions of `init` in this process: which certificates it trusts, which endpoints and guests it lists, and what it never writes. */

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Prompter } from '../../../lib/cli/terminal/prompt.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import type { InitResult } from '../../../lib/features/setup/cli/init/types.ts';
import type { InitFlags } from '../../../lib/features/setup/cli/init/types.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { FailedError, InputError, PveError } from '../../../lib/util/errors.ts';
import { identity, tempFolder } from '../../support/observe/probe-helpers.ts';
import { cluster, listener, SECRET, TOKEN } from './init-cluster.ts';
import { person, setting } from './init-person.ts';

interface Ran {
  readonly result: InitResult;
  readonly told: string;
}

async function run(
  dir: string,
  flags: Partial<InitFlags>,
  asker: Prompter | null = null,
  env: Record<string, string> = { TOKEN },
  cwd = dir,
): Promise<Ran> {
  const context = setting(dir, flags, asker, { env, cwd });
  const result = await init(context);
  const { told } = context;
  assert.ok(!told.includes(SECRET) && !result.text.includes(SECRET));
  return { result, told };
}

test('one confirmation is enough: the trusted node knows the certificates of the others', async (t) => {
  const { endpoint, pins, at } = await cluster(t);
  const dir = join(tempFolder(t), 'inventory');
  const asker = person(true);
  const { result, told } = await run(
    dir,
    { endpoint: [endpoint('pve1'), endpoint('pve2')], skipPorts: false },
    asker,
  );
  assert.deepEqual(asker.questions, ['Does the fingerprint match?']);
  assert.ok(told.replaceAll(/\s+/g, '').includes(pins['pve1'] ?? ''), told);
  const inventory = loadInventory(dir, { env: {} });
  const home = inventory.clusters['home'];
  // pve3 does not respond at its cluster address. It is listed, and recognized by its certificate once it is online.
  assert.deepEqual(home?.endpoints, [endpoint('pve1'), endpoint('pve2'), `https://${at(202)}:8006`]);
  assert.deepEqual(home.tls, { kind: 'fingerprint', sha256: [pins['pve1'], pins['pve2'], pins['pve3']] });
  assert.match(result.text, /# confirmed by you, pve1\n.* # pve2\n.* # pve3\n/);
  assert.match(result.text, /8006 # pve3, which did not respond to the ProxWarden host\n/);
  const checks = Object.values(inventory.guests).map(
    (guest) =>
      `${guest.name} ${guest.mode} ${guest.nodes.map((n) => n.node).join()}: ${guest.checks.map((c) => c.label).join(', ')}`,
  );
  assert.deepEqual(checks, [
    `web protect pve2,pve3,pve1: http://${at(11)}:8080/`,
    `db protect pve1,pve3,pve2: tcp ${at(12)}:3306, tcp ${at(12)}:6379`,
    `mqtt protect pve1,pve2,pve3: tcp ${at(13)}:1883`,
    `quiet protect pve1,pve2,pve3: ping ${at(14)}`,
    `resting off pve2,pve3,pve1: ping ${at(16)}`,
    `web-108 protect pve1,pve3,pve2: http://${at(18)}:3000/`,
    'nowhere off pve1,pve3,pve2: ',
  ]);
  assert.match(result.text, /105 template: it is a template\n.*107 locked: it is locked \(migrate\)/);
  assert.doesNotMatch(result.text, /keyctl/);
  assert.match(result.text, /mqtt on pve3.*\n {2}# REVIEW: this guest uses DHCP/);
  assert.ok(result.text.includes(`# Left out: tcp:${at(60)}:2049 (storage nas): connection refused`));
});

test('refuses an endpoint whose certificate belongs to no node, and sends it nothing', async (t) => {
  const { endpoint, pins } = await cluster(t);
  const stranger = await listener(t);
  const dir = tempFolder(t);
  await assert.rejects(
    run(dir, { endpoint: [endpoint('pve1'), stranger.endpoint], fingerprint: pins['pve1'] }),
    (error) =>
      error instanceof FailedError &&
      /was rejected because its certificate belongs to no node of the cluster; nothing was sent/.test(
        error.message,
      ),
  );
  assert.equal(stranger.bytes(), 0);
  assert.deepEqual(readdirSync(dir), []);
});

test('sends nothing to an endpoint whose certificate is unconfirmed or does not match', async (t) => {
  const server = await listener(t);
  const dir = tempFolder(t);
  const endpoint = [server.endpoint];
  const ca = join(tempFolder(t), 'ca.pem');
  writeFileSync(ca, (await identity({ isCa: true, common: 'other' })).cert);
  const refused = /is not trusted, because .*; nothing was sent or written$/;
  for (const [flags, asker] of [
    [{ endpoint }, person(false)],
    [{ endpoint, fingerprint: 'AB'.repeat(32) }, null],
    [{ endpoint, ca }, null],
    [{ endpoint, systemRoots: true }, null],
  ] as const)
    await assert.rejects(run(dir, flags, asker), (error) => {
      assert.ok(error instanceof FailedError && refused.test(error.message), String(error));
      assert.ok(
        textOf(error.hint)?.includes(server.pin) === true &&
          textOf(error.hint ?? '').includes('pvenode cert info'),
      );
      return true;
    });
  assert.equal(server.bytes(), 0);
  await assert.rejects(run(dir, { endpoint, fingerprint: 'AB:CD' }), InputError);
  await assert.rejects(run(dir, { endpoint: ['http://10.0.0.1'] }), InputError);
  assert.deepEqual(readdirSync(dir), []);
});

test('refuses a literal, missing or wrong token', async (t) => {
  const { endpoint, pins } = await cluster(t);
  const dir = tempFolder(t);
  const flags = { endpoint: [endpoint('pve1')], fingerprint: pins['pve1'] };
  await assert.rejects(run(dir, { ...flags, token: TOKEN }), (error) => {
    assert.ok(
      error instanceof InputError && /specify the API token as env:NAME or file:PATH/.test(error.message),
    );
    assert.ok(!`${error.message}${textOf(error.hint ?? '')}`.includes(SECRET));
    return true;
  });
  await assert.rejects(run(dir, flags, null, {}), /the environment variable TOKEN.* is not set/);
  await assert.rejects(run(dir, flags, null, { TOKEN: `${TOKEN}x` }), PveError);
  assert.deepEqual(readdirSync(dir), []);
});

test('a token entered at the prompt is stored in a separate file outside the inventory', async (t) => {
  const { endpoint, pins } = await cluster(t);
  const home = tempFolder(t);
  const flags = { endpoint: [endpoint('pve1')], fingerprint: pins['pve1'], token: undefined };
  const first = join(home, 'first');
  await assert.rejects(
    run(first, flags, person(TOKEN, join(first, 'token'))),
    /must be outside the inventory directory/,
  );
  writeFileSync(join(home, 'taken'), 'mine');
  await assert.rejects(
    run(first, flags, person(TOKEN, join(home, 'taken'))),
    /cannot write the token file .*EEXIST/,
  );
  assert.equal(readFileSync(join(home, 'taken'), 'utf8'), 'mine');
  assert.deepEqual(readdirSync(home), ['taken']);
  // The file is from an earlier attempt.
  writeFileSync(join(home, 'same'), `${TOKEN}\n`, { mode: 0o600 });
  const { result } = await run(first, flags, person(TOKEN, join(home, 'same')));
  assert.deepEqual([result.tokenFile, result.draft.token], [null, `file:${join(home, 'same')}`]);
});

test('resolves the token file against the working directory, and prompts again after a typo', async (t) => {
  const { endpoint, pins } = await cluster(t);
  const home = tempFolder(t);
  writeFileSync(join(home, 'token'), TOKEN, { mode: 0o600 });
  const flags = { endpoint: [endpoint('pve1')], fingerprint: pins['pve1'], token: undefined };
  const somebody = person('file:tokem', '', 'file:token');
  const { result, told } = await run(join(home, 'inventory'), flags, somebody, {}, home);
  assert.match(told, /file with the token does not exist/);
  assert.ok(result.text.includes(`  token: file:${join(home, 'token')}\n`));
  // The path alone, as the lab shows it.
  const pasted = await run(join(home, 'other'), flags, person(join(home, 'token')), {}, home);
  assert.equal(pasted.result.draft.token, `file:${join(home, 'token')}`);
});

test('never overwrites a file, and never describes a cluster twice', async (t) => {
  const { endpoint, pins } = await cluster(t);
  const flags = { endpoint: [endpoint('pve1')], fingerprint: pins['pve1'] };
  const broken = tempFolder(t);
  const file = join(broken, 'home.yaml');
  writeFileSync(file, 'cluster: home\n');
  await assert.rejects(
    run(broken, flags),
    (error) => error instanceof InputError && /is not valid/.test(error.message),
  );
  assert.equal(readFileSync(file, 'utf8'), 'cluster: home\n');

  const dir = tempFolder(t);
  const about = 'cluster: home\napi: { endpoints: ["https://10.0.0.1"], token: env:X }\n';
  writeFileSync(join(dir, 'cluster.yaml'), about);
  await assert.rejects(
    run(dir, flags),
    /cluster\.yaml already defines the cluster home; nothing was written/,
  );
  const { result } = await run(dir, { ...flags, cluster: 'second' });
  assert.match(result.text, /^cluster: second$/m);
  await assert.rejects(run(dir, { ...flags, cluster: 'third' }), /found no new guest to add in second/);
  await assert.rejects(
    run(dir, { ...flags, cluster: 'second' }),
    /second\.yaml already exists, and init does not overwrite/,
  );
  assert.deepEqual(readdirSync(dir), ['cluster.yaml', 'second.yaml']);
  assert.equal(readFileSync(join(dir, 'cluster.yaml'), 'utf8'), about);

  const link = tempFolder(t);
  mkdirSync(join(link, 'home.yaml'));
  await assert.rejects(run(link, { ...flags, cluster: 'home' }), InputError);
});

test('sets up a stand-alone node on 9.x, and prompts for one of several backup storages', async (t) => {
  const { endpoint, pins } = await cluster(t, (world) => ({
    ...world,
    cluster: null,
    version: '9.1.1',
    nodes: world.nodes.slice(0, 1),
    storages: [...world.storages, { id: 'usb', path: '/z', content: ['backup'] }],
    containers: world.containers.filter(({ node }) => node === 'pve1'),
  }));
  const dir = tempFolder(t);
  const asker = person('', 'tape', 'usb');
  const { told } = await run(dir, { endpoint: [endpoint('pve1')], fingerprint: pins['pve1'] }, asker);
  assert.match(told, /Unknown storage\. Enter one of nas, usb\./);
  const inventory = loadInventory(dir, { env: {} });
  assert.deepEqual(Object.keys(inventory.clusters), ['pve1']);
  assert.deepEqual(
    Object.values(inventory.guests).map(({ name, mode, backup }) => [name, mode, backup.storage]),
    [
      ['web', 'observe', 'usb'],
      ['resting', 'off', 'usb'],
    ],
  );
});

test('VMs get suitable checks, and comments on what a restore cannot recover', async (t) => {
  const { endpoint, pins } = await cluster(t, (world) => {
    const at = (host: number): string => (world.nodes[0]?.ip ?? '').replace(/\d+$/, String(host));
    const vm = { node: 'pve1', onboot: true, running: true, memoryMiB: 512, diskMiB: 64, storage: 'local' };
    return {
      ...world,
      storages: [
        { id: 'local', path: '/x', content: ['rootdir'] },
        { id: 'both', path: '/z', content: ['rootdir', 'images'] },
        { id: 'nas', path: '/y', content: ['backup'], shared: true },
      ],
      containers: world.containers.filter(({ vmid }) => vmid === 102),
      vms: [
        {
          ...vm,
          vmid: 201,
          hostname: 'homeassistant',
          agent: true,
          ip: `${at(21)}/24`,
          services: [{ kind: 'http', host: at(21), port: 8123 }],
          config: { usb0: 'host=10c4:ea60' },
        },
        { ...vm, vmid: 202, hostname: '', ip: `${at(22)}/24` },
        { ...vm, vmid: 203, hostname: 'desk', ip: `${at(23)}/24`, agent: true },
      ],
    };
  });
  const dir = tempFolder(t);
  const flags = { endpoint: [endpoint('pve1')], fingerprint: pins['pve1'], skipPorts: false };
  const { result, told } = await run(dir, flags);
  const { guests } = loadInventory(dir, { env: {} });
  const { homeassistant } = guests;
  assert.match(homeassistant?.checks.map(({ label }) => label).join() ?? '', /^http:\/\/127\.[\d.]+:8123\/$/);
  assert.deepEqual([homeassistant?.mode, homeassistant?.failover.restoreStorage], ['protect', 'both']);
  assert.deepEqual([guests['vm-202']?.mode, guests['vm-202']?.checks[0]?.kind], ['protect', 'runs']);
  assert.match(result.text, /- runs: true # REVIEW: only the guest status is checked/);
  assert.equal(guests['desk']?.checks[0]?.kind, 'agent');
  assert.match(told, /well-known ports of 4 guests/);
  assert.match(
    result.text,
    /address of this VM is unknown, because the guest agent is not available \(not enabled /,
  );
});

test('adds the new guests of a known cluster in a separate file', async (t) => {
  const { endpoint, pins } = await cluster(t);
  const dir = join(tempFolder(t), 'inventory');
  const flags = { endpoint: [endpoint('pve1')], fingerprint: pins['pve1'] };
  const first = await run(dir, flags);
  const whole = readFileSync(first.result.file, 'utf8');
  // Removes db, so that it looks like a container that was created later.
  const without = whole.replace(/\n {2}# db on [^]*?(?=\n\n {2}#)/, '');
  assert.notEqual(without, whole);
  writeFileSync(first.result.file, without);
  const { result } = await run(dir, { token: undefined }, person('', 'none'));
  assert.equal(result.file, join(dir, 'home-2.yaml'));
  assert.equal(readFileSync(first.result.file, 'utf8'), without);
  const { guests } = loadInventory(dir, { env: {} });
  assert.deepEqual([guests['db']?.vmid, guests['db']?.backup.storage], [102, 'nas']);
  await assert.rejects(
    run(dir, { token: undefined }, person('', 'none')),
    /found no new guest to add in home/,
  );
});
