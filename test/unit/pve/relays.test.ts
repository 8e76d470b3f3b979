/** Tests a node that has booted without its peer while the name server is down, and a quorum that is slow to read. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { labDispatcher } from '../../../lib/lab/dispatcher.ts';
import { Lab } from '../../../lib/lab/lab.ts';
import type { LabRequest } from '../../../lib/lab/types.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import { unknownQuorumAt } from '../../../lib/model/cluster/node-online.ts';
import { createPveClient } from '../../../lib/pve/client.ts';
import { isUnknownNode } from '../../../lib/pve/http/failure.ts';
import { readQuorum } from '../../../lib/pve/quorate.ts';
import { countingHex, TOKEN, WORLD } from '../../support/lab/world.ts';

const [PVE1, PVE2] = ['https://10.88.0.1', 'https://10.88.0.2'];
const BOOT_MS = 120_000;

/** pve2 has booted alone. The name server is a guest of pve1. */
async function survivor(t: TestContext, endpoints = [PVE2]) {
  const clock = new VirtualClock();
  const nameServer = WORLD.containers.find(({ node }) => node === 'pve1')?.services?.[0]?.host;
  assert.ok(nameServer !== undefined);
  const lab = new Lab({ clock, world: { ...WORLD, nameServer }, randomHex: countingHex() });
  t.after(() => lab.close());
  for (const { name } of WORLD.nodes) lab.kill(name);
  await clock.advance(BOOT_MS);
  lab.revive('pve2');
  await clock.advance(BOOT_MS);
  const requests: (LabRequest & { readonly node: string })[] = [];
  const quorumDelays: number[] = [];
  const handle = async (node: string, request: LabRequest) => {
    requests.push({ ...request, node });
    if (request.path.includes('/ha/status/current')) await clock.sleep(quorumDelays.shift() ?? 0);
    return lab.handle(node, request);
  };
  const dispatcher = labDispatcher({ handle }, clock, (origin) => `pve${new URL(origin).hostname.slice(-1)}`);
  const api = createPveClient({
    cluster: 'home',
    endpoints,
    credentials: { kind: 'token', token: TOKEN.slice('PVEAPIToken='.length) },
    tls: { kind: 'system' },
    timeoutMs: 10_000,
    runtime: { clock, dispatcher: () => Promise.resolve(dispatcher) },
  });
  const relayed = () => requests.filter(({ node, path }) => node === 'pve2' && path.includes('/nodes/pve1/'));
  return { lab, clock, api, requests, relayed, quorumDelays };
}

test('in the lab, three relayed calls block the API', async (t) => {
  const { clock, api } = await survivor(t);
  const calls = Promise.allSettled([1, 2, 3].map(() => api.netstat('pve1')));
  await clock.advance(100);
  assert.equal((await clock.run(api.endpointView(PVE2))).ok, false);
  await clock.run(calls);
});

test('no read or write is relayed to a node without an address, until it has joined', async (t) => {
  const { lab, clock, api, relayed } = await survivor(t);
  await clock.run(api.endpointView(PVE2));
  await clock.advance(BOOT_MS);
  assert.equal(await clock.run(api.nodeAnswers('pve1')), false);
  await assert.rejects(clock.run(api.netstat('pve1')), isUnknownNode);
  await assert.rejects(clock.run(api.setOnbootDelay('pve1', 5)), { outcome: 'not-sent' });
  assert.deepEqual(relayed(), []);
  lab.revive('pve1');
  await clock.advance(BOOT_MS);
  await clock.run(api.netstat('pve1'));
  assert.equal(relayed().length, 1);
});

for (const where of ['endpoint', 'last known address'])
  test(`a node that runs outside the cluster is found at its ${where}`, async (t) => {
    const { lab, clock, api, requests, relayed } = await survivor(
      t,
      where === 'endpoint' ? [PVE2, PVE1] : [PVE2],
    );
    if (where !== 'endpoint') api.expectNodes([{ name: 'pve1', ip: '10.88.0.1' }]);
    const { nodes } = await clock.run(api.endpointView(PVE2));
    assert.equal(nodes[0]?.ip, where === 'endpoint' ? null : '10.88.0.1');
    assert.equal(await clock.run(api.nodeAnswers('pve1')), false);
    lab.link('pve1', false);
    lab.revive('pve1');
    await clock.advance(BOOT_MS);
    assert.equal(await clock.run(api.nodeAnswers('pve1')), true);
    assert.deepEqual(relayed(), []);
    const hasToken = requests.some(({ node, headers }) => node === 'pve1' && 'authorization' in headers);
    assert.equal(hasToken, where === 'endpoint');
  });

const QUORUM_READS = [
  { what: 'a slow read', delays: [5_000], isLowered: true, is: 'quorate' },
  {
    what: 'reads that time out for a while',
    delays: [20_000, 20_000, 20_000],
    isLowered: true,
    is: 'quorate',
  },
  {
    what: 'reads that keep timing out',
    delays: Array<number>(20).fill(20_000),
    isLowered: true,
    is: 'unknown',
  },
  { what: 'a timeout without quorum', delays: [20_000], isLowered: false, is: 'not quorate' },
];
for (const { what, delays, isLowered, is } of QUORUM_READS)
  test(`after ${what}, the node is ${is}`, async (t) => {
    const { lab, clock, api, quorumDelays } = await survivor(t, [PVE2, PVE1]);
    if (isLowered) lab.expectOne('pve2');
    await clock.advance(1_000);
    quorumDelays.push(...delays);
    const views = await clock.run(readQuorum(api, clock, undefined));
    const known = views.some(({ quorate }) => quorate) ? 'quorate' : 'not quorate';
    assert.equal(unknownQuorumAt(views) === undefined ? known : 'unknown', is);
  });
