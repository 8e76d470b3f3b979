import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { pctArguments, restoreByPct } from '../../../../../lib/act/copy/restore/pct.ts';
import type { ShellConfig } from '../../../../../lib/model/inventory/inventory.ts';
import type { ShellResult } from '../../../../../lib/model/runtime.ts';
import type { TaskListEntry } from '../../../../../lib/pve/replies/guest.ts';
import { textOf } from '../../../../../lib/util/advice.ts';
import { PveError } from '../../../../../lib/util/errors.ts';
import { configOf } from '../../../../support/decide/parts.ts';
import { ActEnvironment } from '../../environment.ts';

const REQUEST = {
  vmid: 1101,
  volid: 'nas:a',
  storage: 'local',
  description: 'two\nlines',
  tags: ['a', 'b'],
  mounts: { rootfs: 'local:8', mp0: '/srv,mp=/srv' },
};
const SSH: ShellConfig = { kind: 'ssh', user: 'root', port: 22, key: null, knownHosts: null };

interface World {
  readonly shell?: ShellConfig | null;
  readonly result?: ShellResult;
  /** The node's task list at the nth poll. */
  readonly listed?: (look: number) => readonly Partial<TaskListEntry>[];
  readonly before?: readonly string[];
}

function restore(t: TestContext, { shell = SSH, result, listed = () => [], before = [] }: World) {
  const bench = new ActEnvironment(t);
  const context = bench.operation();
  if (result !== undefined) bench.shellResult = () => result;
  const { home } = context.inventory.clusters;
  const api = context.apis.get('home');
  assert.ok(home !== undefined && api !== undefined);
  let looks = 0;
  const tasks: typeof api.tasks = async () => {
    looks += 1;
    return listed(looks).map((patch) => ({
      upid: 'UPID:mine',
      node: 'pve2',
      type: 'vzrestore',
      id: '1101',
      user: 'root@pam',
      ours: false,
      startedAt: 0,
      endedAt: null,
      exitstatus: null,
      ...patch,
    }));
  };
  const view: typeof api.endpointView = async (endpoint, options) => ({
    ...(await api.endpointView(endpoint, options)),
    nodes: [{ name: 'pve2', online: true, ip: '10.0.0.12' }],
  });
  const inventory = { ...context.inventory, clusters: { home: { ...home, shell } } };
  const config = configOf({
    mounts: [
      ...configOf().mounts,
      { key: 'mp0', kind: 'bind', source: '/srv', path: '/srv', bytes: null, backup: false, options: {} },
    ],
  });
  const place = { cluster: 'home', node: 'pve2', request: REQUEST, config };
  const run = restoreByPct({ ...context, inventory }, place, { ...api, tasks, endpointView: view }, before);
  return { bench, run: bench.clock.run(run) };
}

async function failed(run: Promise<unknown>): Promise<PveError> {
  const error: unknown = await run.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof PveError, String(error));
  return error;
}

test('calls pct restore with the expected arguments', async (t) => {
  assert.equal(
    pctArguments(REQUEST).join('|'),
    'restore|1101|nas:a|--storage|local|--onboot|0|--description|two\nlines|--tags|a;b|--rootfs|local:8|--mp0|/srv,mp=/srv',
  );
  for (const never of ['--force', '--start', '--unique']) assert.ok(!pctArguments(REQUEST).includes(never));
  const { bench, run } = restore(t, { result: { kind: 'begun' }, listed: () => [{}] });
  assert.equal(await run, 'UPID:mine');
  assert.deepEqual(
    bench.shells.map(({ node, host, order }) => [node, host, order]),
    [['pve2', '10.0.0.12', { kind: 'pct', args: pctArguments(REQUEST), paths: ['/srv'] }]],
  );
});

test('adopts only a new task of root', async (t) => {
  const others = [{ upid: 'UPID:old' }, { upid: 'UPID:token', user: 'a@pve!x', ours: true }];
  const { run } = restore(t, {
    result: { kind: 'begun' },
    before: ['UPID:old'],
    listed: (look) => (look < 4 ? others : [...others, {}]),
  });
  assert.equal(await run, 'UPID:mine');
});

test('returns the task of a restore that fails at once, because its log has the details', async (t) => {
  const { run } = restore(t, {
    result: { kind: 'ended', exitCode: 255, output: 'tar: no' },
    listed: () => [{}],
  });
  assert.equal(await run, 'UPID:mine');
});

test('reports pct’s error without the usage text if no task was created', async (t) => {
  const output =
    '400 Parameter verification failed.\nstorage: no such\npct restore <vmid> <ostemplate> [OPTIONS]\n';
  const error = await failed(restore(t, { result: { kind: 'ended', exitCode: 255, output } }).run);
  assert.equal(error.outcome, 'refused');
  assert.equal(
    error.message,
    'pct restore of CT 1101 on pve2: 400 Parameter verification failed. storage: no such',
  );
});

test('passes on the outcomes not-sent and unknown', async (t) => {
  for (const kind of ['not-sent', 'unknown'] as const) {
    const error = await failed(restore(t, { result: { kind, why: 'no route', hint: 'look' } }).run);
    assert.deepEqual([error.outcome, error.hint], [kind, 'look']);
    assert.match(error.message, /^pct restore of CT 1101 on pve2: no route$/);
  }
});

test('the outcome is unknown if pct started but no task is listed', async (t) => {
  const error = await failed(restore(t, { result: { kind: 'begun' } }).run);
  assert.equal(error.outcome, 'unknown');
  assert.match(textOf(error.hint ?? ''), /task list of pve2/);
});

test('fails if the inventory configures no root shell', async (t) => {
  await assert.rejects(restore(t, { shell: null }).run, /no root shell is configured for cluster home/);
});
