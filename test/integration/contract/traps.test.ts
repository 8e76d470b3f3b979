/** Checks the known pitfalls of Proxmox VE: responses that only look like a success, and data that looks like other data. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { labDispatcher } from '../../../lib/lab/dispatcher.ts';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import type { PveApi } from '../../../lib/pve/api.ts';
import { waitForTask } from '../../../lib/pve/task.ts';
import { PveError } from '../../../lib/util/errors.ts';
import { Bench, WORLD } from '../../support/lab/world.ts';
import { client, json, SECRET, serve } from '../../support/pve/harness.ts';

const ENDPOINT = 'https://10.88.0.1:8006';

/** Returns a client whose cluster is a lab, both on virtual time. */
function inLab(t: TestContext, world: WorldSpec = WORLD): { api: PveApi; bench: Bench } {
  const bench = new Bench({
    world: { ...world, tokens: [{ id: 'proxwarden@pve!cli', secret: SECRET, privileges: { '/': ['*'] } }] },
  });
  const dispatcher = labDispatcher(bench.lab, bench.clock, () => 'pve1');
  const api = client([ENDPOINT], { clock: bench.clock, dispatcher: () => Promise.resolve(dispatcher) });
  t.after(() => api.close());
  return { api, bench };
}

/** Returns how a task ended after PVE had responded with 200 and a UPID. */
async function endOf({ api, bench }: ReturnType<typeof inLab>, started: Promise<string>): Promise<PveError> {
  const upid = await bench.clock.run(started);
  assert.match(upid, /^UPID:/);
  const end = waitForTask(api, upid, { clock: bench.clock, limitMs: 60_000 });
  const error: unknown = await bench.clock.run(end.catch((reason: unknown) => reason));
  assert(error instanceof PveError, `it succeeded: ${JSON.stringify(error)}`);
  return error;
}

test('a vzdump on the wrong node is an error, although PVE responds with 200 and "OK"', async (t) => {
  const { api, bench } = inLab(t);
  const asked = api.vzdump('pve2', { vmid: 101, storage: 'nas', mode: 'snapshot', notes: '' });
  const error: unknown = await bench.clock.run(asked.catch((reason: unknown) => reason));
  assert(error instanceof PveError);
  assert.equal(error.outcome, 'refused');
  assert.match(error.message, /created no backup, because the guest is not on that node/);
});

test('a start on the wrong node returns a UPID, then its task fails', async (t) => {
  const lab = inLab(t);
  const error = await endOf(lab, lab.api.start('pve2', 101));
  assert.equal(error.outcome, 'refused');
  assert.match(error.message, /there is no CT 101 on pve2/);
});

test('a restore from a missing archive returns a UPID, then its task fails', async (t) => {
  const lab = inLab(t);
  const volid = 'nas:backup/vzdump-lxc-101-2020_01_01-00_00_00.tar.zst';
  const error = await endOf(
    lab,
    lab.api.restore('pve2', { vmid: 1101, volid, storage: 'local', description: '', tags: [], mounts: null }),
  );
  assert.match(error.message, /the backup no longer exists/);
});

test('a start of a locked guest returns a UPID, then its task fails', async (t) => {
  const lab = inLab(t, {
    ...WORLD,
    containers: [{ vmid: 101, node: 'pve1', hostname: 'dns', config: { lock: 'backup' } }],
    backups: [],
  });
  const error = await endOf(lab, lab.api.start('pve1', 101));
  assert.match(error.message, /the guest is locked by .*\(CT is locked \(backup\)\) — .*`pct unlock 101`/);
});

test('a failed backup reports the guest’s error instead of "job errors"', async (t) => {
  const lab = inLab(t);
  lab.bench.lab.fill('nas');
  const error = await endOf(
    lab,
    lab.api.vzdump('pve1', { vmid: 101, storage: 'nas', mode: 'snapshot', notes: '' }),
  );
  assert.doesNotMatch(error.message, /job errors/);
  assert.match(error.message, /no space left on device/);
});

test('converts numbers and strings to the type of their field', async (t) => {
  const server = await serve((request, response) => {
    const path = (request.url ?? '').replace('/api2/json', '').split('?')[0] ?? '';
    const replies: Record<string, unknown> = {
      '/version': { version: 9 },
      '/nodes/pve1/netstat': [{ vmid: '101', dev: 'eth0' }, { vmid: 102 }],
      '/nodes/pve1/lxc/101/config': {
        hostname: 1000,
        tags: 9,
        description: 12,
        memory: '128',
        onboot: '1',
        protection: 0,
      },
      '/nodes/pve1/lxc/101/status/current': { status: 'running', vmid: '101' },
      '/cluster/resources': [
        {
          type: 'lxc',
          node: 'pve1',
          vmid: '101',
          name: 1e3,
          tags: 7,
          maxmem: '134217728',
          status: 'running',
        },
      ],
      '/nodes/pve1/storage/nas/content': [
        {
          volid: 'nas:backup/vzdump-lxc-101-2026_11_22-20_16_47.tar.zst',
          vmid: '101',
          ctime: '1795378607',
          size: '5',
          subtype: 'lxc',
          notes: 20261122,
          protected: '1',
        },
      ],
    };
    json(response, replies[path] ?? null);
  });
  const api = client([server.endpoint]);
  t.after(async () => {
    await api.close();
    await server.close();
  });
  assert.equal(await api.version(), '9');
  assert.deepEqual(await api.netstat('pve1'), [101, 102]);
  const detail = await api.guestDetail('pve1', 101);
  assert.deepEqual(
    [detail.hostname, detail.tags, detail.description, detail.onboot, detail.protection, detail.memMax],
    ['1000', ['9'], '12', true, false, 128 * 1024 * 1024],
  );
  const { guests } = await api.resources();
  assert.deepEqual(
    [guests[0]?.vmid, guests[0]?.name, guests[0]?.tags, guests[0]?.memMax],
    [101, '1000', ['7'], 134_217_728],
  );
  const [backup] = await api.backups('pve1', 'nas');
  assert.deepEqual(
    [backup?.vmid, backup?.at, backup?.size, backup?.notes, backup?.protected],
    [101, 1_795_378_607_000, 5, '20261122', true],
  );
});

test('rejects a vmid that is not a number', async (t) => {
  for (const vmid of ['1e3', '0x65', '101 ', '', true, null, [101]]) {
    const server = await serve((_, response) => json(response, [{ vmid }]));
    const api = client([server.endpoint]);
    t.after(async () => {
      await api.close();
      await server.close();
    });
    await assert.rejects(api.netstat('pve1'), /has an unexpected format/, JSON.stringify(vmid));
  }
});

test('detects quorum after `pvecm expected 1`, although /cluster/status denies it', async (t) => {
  const { api, bench } = inLab(t, {
    ...WORLD,
    pve: 9,
    nodes: WORLD.nodes.slice(0, 2),
    containers: [],
    backups: [],
  });
  const quorate = async (): Promise<boolean> => (await bench.clock.run(api.endpointView(ENDPOINT))).quorate;
  assert.equal(await quorate(), true);
  bench.lab.kill('pve2');
  await bench.clock.advance(10_000);
  assert.equal(await quorate(), false);
  bench.lab.expectOne('pve1');
  await bench.clock.advance(1_000);
  assert.equal(await quorate(), true);
});

test('HTML, line breaks and Unicode in notes and descriptions are preserved', async (t) => {
  const lab = inLab(t);
  const text = '<img src=x onerror=alert(1)> "ünïcödé" 日本語 \u{1F4A5} 100 % #1\nsecond line: a=b;c';
  await lab.bench.clock.run(lab.api.setConfig('pve1', 101, { description: text }));
  assert.equal((await lab.bench.clock.run(lab.api.guestDetail('pve1', 101))).description, text);
  const upid = await lab.bench.clock.run(
    lab.api.vzdump('pve1', { vmid: 101, storage: 'nas', mode: 'snapshot', notes: text }),
  );
  await lab.bench.clock.run(waitForTask(lab.api, upid, { clock: lab.bench.clock, limitMs: 600_000 }));
  const made = await lab.bench.clock.run(lab.api.backups('pve1', 'nas', { vmid: 101 }));
  assert.ok(
    made.some(({ notes }) => notes === text),
    JSON.stringify(made.map(({ notes }) => notes)),
  );
});
