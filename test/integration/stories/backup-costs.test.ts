/** `backup list` and `backup prune` read the cluster and each storage once for all guests. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { withBlocks } from '../../support/harness/inventory.ts';
import { Stage } from '../../support/harness/stage.ts';
import { perform } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';

const VMIDS = Array.from({ length: 12 }, (_, index) => 101 + index);
const LISTING = /^GET .*\/storage\/nas\/content\b/;

interface Fleet {
  readonly stage: Stage;
  /** Runs a command, checks its exit code, and returns its requests. */
  readonly requestsOf: (command: string, exit?: number) => Promise<string[]>;
}

/** Each guest has three of ProxWarden's backups, and keeps two. `onRequest` may delay a request. */
async function openFleet(t: TestContext, onRequest?: (line: string) => Promise<void>): Promise<Fleet> {
  const world = WorldFile.parse({
    containers: VMIDS.map((vmid) => ({
      vmid,
      name: `app${vmid}`,
      node: `pve${1 + (vmid % 3)}`,
      serves: [`http 10.0.0.${vmid}:80`],
    })),
    backups: VMIDS.flatMap((vmid) =>
      ['4h', '28h', '52h'].map((age) => ({
        vmid,
        age,
        notes: `ProxWarden: app${vmid} epoch 0, by hand, op-20261119T080000-aaaaaa`,
      })),
    ),
  });
  const inventory = [
    'cluster: home',
    'api: $three-nodes',
    'defaults: { backup: { storage: nas, keep: 2 }, failover: { restoreStorage: local } }',
    'guests:',
    ...VMIDS.map(
      (vmid) =>
        `  app${vmid}: { vmid: ${vmid}, nodes: [pve1, pve2, pve3], checks: ['http://10.0.0.${vmid}/'] }`,
    ),
  ].join('\n');
  const stage = new Stage(world, { inventory: withBlocks(inventory) });
  t.after(() => stage.close());
  await perform(stage, 'cron');
  const requests: string[] = [];
  const serve = stage.labs.serve.bind(stage.labs);
  stage.labs.serve = async (node, request, runner) => {
    const line = `${request.method} ${request.path}`;
    requests.push(line);
    await onRequest?.(line);
    return serve(node, request, runner);
  };
  const requestsOf: Fleet['requestsOf'] = async (command, exit) => {
    requests.length = 0;
    await perform(stage, `run ${command}`);
    if (exit !== undefined) assert.equal(stage.exit, exit, command);
    return [...requests];
  };
  return { stage, requestsOf };
}

function count(requests: readonly string[], pattern: RegExp): number {
  return requests.filter((line) => pattern.test(line)).length;
}

test('listing and planning send no more requests than doctor', async (t) => {
  const { requestsOf } = await openFleet(t);
  const doctor = await requestsOf('doctor');
  for (const [command, exit] of [
    ['backup list', 0],
    ['backup list --all', 0],
    ['backup prune --dry-run', 3],
  ] as const) {
    const requests = await requestsOf(command, exit);
    assert.ok(requests.length <= doctor.length, `${command}: ${requests.length} > ${doctor.length}`);
    assert.equal(count(requests, LISTING), 1, command);
    assert.equal(count(requests, /extractconfig/), 3 * VMIDS.length, command);
  }
});

test('without quorum, the storage is listed once too', async (t) => {
  const { stage, requestsOf } = await openFleet(t);
  for (const step of ['kill pve1', 'kill pve2', 'wait 1m']) await perform(stage, step);
  assert.equal(count(await requestsOf('backup list', 0), LISTING), 1);
});

test('a quick prune reads the cluster once, and a slow one again before it plans more', async (t) => {
  for (const delayMs of [0, 9_000]) {
    const { stage, requestsOf } = await openFleet(t, async (line) => {
      if (delayMs > 0 && line.startsWith('DELETE')) await stage.clock.sleep(delayMs);
    });
    const requests = await requestsOf('backup prune', 0);
    for (const vmid of VMIDS) await perform(stage, `expect 2 backups of ${vmid}`);
    // Each removal has a listing of its own.
    assert.equal(count(requests, LISTING) - VMIDS.length, delayMs === 0 ? 1 : 2);
  }
});
