import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { connectLab } from '../../../lib/lab/control/client.ts';
import { startControl, type Control } from '../../../lib/lab/control/endpoint.ts';
import { LAB_VERBS } from '../../../lib/lab/control/protocol.ts';
import { claimRunFile, createLabDirectory, releaseRunFile } from '../../../lib/system/lab-run-file.ts';
import { FailedError, InputError } from '../../../lib/util/errors.ts';
import { tcp, temporaryFolder } from '../../support/lab/sockets.ts';
import { FakeLab } from './fake-lab.ts';

const TOKEN = 'a'.repeat(64);

/** Turns an endless wait into a failure. */
const timeout = 20_000;

interface Started {
  readonly lab: FakeLab;
  readonly dir: string;
  readonly control: Control;
  /** How often the lab has waited for its sockets. */
  readonly settled: () => number;
}

/** Starts a fake lab behind the real endpoint, with a run file. */
async function start(t: TestContext): Promise<Started> {
  const dir = await temporaryFolder(t);
  await createLabDirectory(dir);
  const lab = new FakeLab('pve1', 'pve2');
  const copy = { type: 'lxc', state: 'running', onboot: true, tags: ['proxwarden'] } as const;
  lab.containers = [
    { ...copy, vmid: 102, node: 'pve1', hostname: 'web' },
    { ...copy, vmid: 101, node: 'pve1', hostname: 'dns' },
    { ...copy, vmid: 1_000_101, node: 'pve2', hostname: 'dns' },
  ];
  const backup = { vmid: 101, at: 5, size: 6, protected: false, verification: null };
  lab.backups = [{ ...backup, volid: 'pbs:backup/ct/101/2026-11-22T20:16:47Z' }];
  const process_ = { pid: process.pid, startedAt: 5, ports: { pve1: 18_006 } };
  let settled = 0;
  const control = await startControl({
    lab,
    storages: ['local', 'nas'],
    token: TOKEN,
    report: () => ({
      ...lab.status(),
      ...process_,
      speed: 2,
      plugs: { pve1: lab.plug('pve1') },
      events: [{ at: 6, text: 'node pve1: power lost' }],
      problems: ['a port is gone'],
    }),
    settled: async () => {
      settled += 1;
    },
    down: async () => {
      lab.close();
      await releaseRunFile(dir, TOKEN);
    },
  });
  t.after(() => control.close());
  await claimRunFile(dir, { ...process_, control: control.url, token: TOKEN });
  return { lab, dir, control, settled: () => settled };
}

test('each verb acts on the named target and reports what it did', { timeout }, async (t) => {
  const { lab, dir, settled } = await start(t);
  const client = await connectLab(dir);
  const said: Record<string, string> = {};
  const names: Record<(typeof LAB_VERBS)[number], string> = {
    kill: 'pve1',
    revive: 'pve1',
    shutdown: 'pve1',
    reboot: 'pve1',
    cut: 'pve2',
    'expect-one': 'pve2',
    'mend-network': 'pve2',
    hang: 'pve1',
    break: 'web@pve1',
    fix: 'web',
    mend: 'web',
    fill: 'nas',
    drain: 'nas',
    unmount: 'nas@pve1',
    mount: 'nas',
    verify: 'pbs:backup/ct/101/2026-11-22T20:16:47Z',
    spoil: 'pbs:backup/ct/101/2026-11-22T20:16:47Z',
    'start-by-hand': 'web',
    'stop-by-hand': '1000101',
  };
  for (const verb of LAB_VERBS) said[verb] = await client.perform(verb, names[verb]);
  assert.deepEqual(lab.calls, [
    'kill pve1',
    'revive pve1',
    'shutdown pve1',
    'reboot pve1',
    'cut pve2',
    'expect-one pve2',
    'hang pve1',
    'break web pve1',
    'mend web',
    'fill nas',
    'drain nas',
    'unmount nas pve1',
    'mount nas all',
    'verify pbs:backup/ct/101/2026-11-22T20:16:47Z ok',
    'verify pbs:backup/ct/101/2026-11-22T20:16:47Z failed',
    'start 102',
    'stop 1000101',
    'mend web',
    'mend-network pve2',
    'unhang pve2',
  ]);
  assert.equal(settled(), LAB_VERBS.length);
  for (const verb of LAB_VERBS) {
    const [name = ''] = names[verb].split('@', 1);
    assert.ok(said[verb]?.includes(name) === true || said[verb]?.includes('102') === true, said[verb]);
  }
});

test('fix with a node name restores its network and its API', { timeout }, async (t) => {
  const { lab, dir } = await start(t);
  const client = await connectLab(dir);
  await client.perform('cut', 'pve1');
  assert.match(await client.perform('fix', 'pve1'), /reconnected to the network/);
  assert.deepEqual(lab.calls, ['cut pve1', 'mend-network pve1', 'unhang pve1']);
});

test('revive of a node that was never off explains how to recover it', { timeout }, async (t) => {
  const { lab, dir } = await start(t);
  const client = await connectLab(dir);
  await client.perform('cut', 'pve1');
  assert.match(
    await client.perform('revive', 'pve1'),
    /powered on, but disconnected from the network; run `lab fix pve1`/,
  );
  assert.match(await client.perform('revive', 'pve2'), /^pve2 is already powered on$/);
  assert.deepEqual(lab.calls, ['cut pve1']);
});

test(
  'an unknown name is an input error that lists the valid names and changes nothing',
  { timeout },
  async (t) => {
    const { lab, dir } = await start(t);
    const client = await connectLab(dir);
    for (const [verb, name, kind, hint] of [
      ['kill', 'pve9', 'node', 'use one of pve1, pve2'],
      ['break', 'pve1', 'guest', 'use one of dns, web'],
      ['break', 'web@pve9', 'node', 'use one of pve1, pve2'],
      ['unmount', 'nas@pve9', 'node', 'use one of pve1, pve2'],
      ['spoil', 'nas:x', 'backup', 'use one of pbs:backup/ct/101/2026-11-22T20:16:47Z'],
      ['fill', 'tape', 'storage', 'use one of local, nas'],
      ['start-by-hand', '999', 'guest', 'use one of dns, web'],
    ] as const) {
      await assert.rejects(client.perform(verb, name), (error) => {
        assert.ok(error instanceof InputError);
        assert.equal(error.message, `the lab has no ${kind} ${name.split('@').at(-1)}`);
        assert.equal(error.hint, hint);
        return true;
      });
    }
    assert.deepEqual(lab.calls, []);
  },
);

test('start refuses a hostname that several copies share', { timeout }, async (t) => {
  const { lab, dir } = await start(t);
  const client = await connectLab(dir);
  await assert.rejects(client.perform('start-by-hand', 'dns'), {
    name: 'InputError',
    message: 'there are 2 copies of dns',
    hint: 'use one of 101@pve1, 1000101@pve2',
  });
  await client.perform('start-by-hand', 'dns@pve2');
  assert.deepEqual(lab.calls, ['start 1000101']);
});

test('the QDevice can be killed and restored, and fill is refused for it', { timeout }, async (t) => {
  const { lab, dir } = await start(t);
  const client = await connectLab(dir);
  await assert.rejects(client.perform('kill', 'qdevice'), /the lab has no node qdevice/);
  lab.qdevice = 'votes';
  assert.match(await client.perform('kill', 'qdevice'), /no longer votes/);
  assert.match(await client.perform('mend', 'qdevice'), /is up, and will vote/);
  await assert.rejects(client.perform('fill', 'qdevice'), /`lab fill` does not apply to the QDevice/);
  assert.deepEqual(lab.calls, ['qdevice away', 'qdevice votes']);
});

test('status returns the lab’s full report', { timeout }, async (t) => {
  const { lab, dir } = await start(t);
  lab.setPlug('pve1', 'off');
  const status = await (await connectLab(dir)).status();
  assert.equal(status.nodes.length, 2);
  assert.deepEqual(status.containers, lab.containers);
  assert.deepEqual(status.plugs, { pve1: 'off' });
  assert.deepEqual(status.problems, ['a port is gone']);
  assert.deepEqual([status.pid, status.startedAt, status.speed], [process.pid, 5, 2]);
});

test('a request without the token reveals and changes nothing', { timeout }, async (t) => {
  const { lab, control } = await start(t);
  for (const authorization of ['', `Bearer ${'b'.repeat(64)}`, TOKEN]) {
    for (const [method, path] of [
      ['GET', 'status'],
      ['POST', 'kill?name=pve1'],
      ['POST', 'down'],
    ] as const) {
      const response = await fetch(`${control.url}/${path}`, { method, headers: { authorization } });
      assert.equal(response.status, 401);
      assert.deepEqual(await response.json(), { error: 'wrong token' });
    }
  }
  assert.deepEqual(lab.calls, []);
});

test('refuses unknown paths, and GET for actions that need POST', { timeout }, async (t) => {
  const { lab, control } = await start(t);
  const headers = { authorization: `Bearer ${TOKEN}` };
  for (const [method, path] of [
    ['GET', 'kill?name=pve1'],
    ['GET', 'down'],
    ['POST', 'explode?name=pve1'],
  ] as const) {
    assert.equal((await fetch(`${control.url}/${path}`, { method, headers })).status, 404);
  }
  assert.deepEqual(lab.calls, []);
});

test('an internal error of the lab is a failure, not an input error', { timeout }, async (t) => {
  const { lab, dir } = await start(t);
  lab.kill = () => {
    throw new TypeError('x is undefined');
  };
  const client = await connectLab(dir);
  await assert.rejects(client.perform('kill', 'pve1'), (error) => {
    assert.ok(error instanceof FailedError);
    assert.equal(error.message, 'x is undefined');
    return true;
  });
});

test('down ends the lab and responds before it stops listening', { timeout }, async (t) => {
  const { lab, dir, control } = await start(t);
  const client = await connectLab(dir);
  assert.equal(await client.down(), 'the lab is down');
  await control.closed;
  assert.deepEqual(lab.calls, ['close']);
  assert.equal(await tcp(Number(new URL(control.url).port)), 'ECONNREFUSED');
  await assert.rejects(client.status(), FailedError);
  await assert.rejects(connectLab(dir), { name: 'InputError', message: `no lab is running for ${dir}` });
});

test('a VM that is started or stopped manually is called a VM', { timeout }, async (t) => {
  const { lab, dir } = await start(t);
  lab.containers = [
    { type: 'qemu', vmid: 105, node: 'pve1', hostname: 'nvr', state: 'running', onboot: true, tags: [] },
  ];
  const client = await connectLab(dir);
  assert.equal(await client.perform('stop-by-hand', 'nvr'), 'VM 105 was stopped manually');
  assert.equal(await client.perform('start-by-hand', 'nvr'), 'VM 105 was started manually');
});
