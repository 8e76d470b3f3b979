/** Tests unresponsive endpoints: the client detects them once, does not wait for them again, and notices their recovery. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Dispatcher } from 'undici';
import { labDispatcher } from '../../../lib/lab/dispatcher.ts';
import { Lab } from '../../../lib/lab/lab.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import type { PveApi } from '../../../lib/pve/api.ts';
import { createPveClient } from '../../../lib/pve/client.ts';
import { isUnknownNode } from '../../../lib/pve/http/failure.ts';
import { countingHex, TOKEN, WORLD } from '../../support/lab/world.ts';

const ENDPOINTS = ['https://10.88.0.1', 'https://10.88.0.2', 'https://10.88.0.3'];

interface Bench {
  readonly lab: Lab;
  readonly clock: VirtualClock;
  readonly api: PveApi;
  /** Virtual milliseconds that the work takes. */
  readonly took: (work: () => Promise<unknown>) => Promise<number>;
}

const nodeOf = (origin: string): string => `pve${origin.slice(-1)}`;

function clientOf(dispatcher: Dispatcher, clock: VirtualClock, endpoints: string[]): PveApi {
  return createPveClient({
    cluster: 'home',
    endpoints,
    credentials: { kind: 'token', token: TOKEN.slice('PVEAPIToken='.length) },
    tls: { kind: 'system' },
    timeoutMs: 10_000,
    runtime: { clock, dispatcher: () => Promise.resolve(dispatcher) },
  });
}

function bench(t: TestContext, endpoints = ENDPOINTS): Bench {
  const clock = new VirtualClock();
  const lab = new Lab({ clock, world: WORLD, randomHex: countingHex() });
  const api = clientOf(labDispatcher(lab, clock, nodeOf), clock, endpoints);
  t.after(() => lab.close());
  const took: Bench['took'] = async (work) => {
    const begun = clock.now();
    await clock.run(
      work().then(
        () => undefined,
        () => undefined,
      ),
    );
    return clock.now() - begun;
  };
  return { lab, clock, api, took };
}

test('an unresponsive endpoint costs its timeout once; later polls wait 1 s, and other calls not at all', async (t) => {
  const { lab, api, took } = bench(t);
  lab.cut('pve1');
  const look = (): Promise<unknown> => Promise.all(ENDPOINTS.map((endpoint) => api.endpointView(endpoint)));
  assert.equal(await took(look), 4000);
  assert.equal(await took(look), 1000);
  assert((await took(() => api.version())) < 100);
});

test('a recovered endpoint is noticed at once', async (t) => {
  const { lab, clock, api, took } = bench(t);
  lab.cut('pve1');
  await took(() => api.endpointView(ENDPOINTS[0] ?? ''));
  lab.mendNetwork('pve1');
  await clock.advance(5000);
  assert.equal((await clock.run(api.endpointView(ENDPOINTS[0] ?? ''))).ok, true);
});

test('a single endpoint always gets its full timeout', async (t) => {
  const { lab, api, took } = bench(t, ENDPOINTS.slice(0, 1));
  lab.cut('pve1');
  assert.equal(await took(() => api.endpointView(ENDPOINTS[0] ?? '')), 4000);
  assert.equal(await took(() => api.endpointView(ENDPOINTS[0] ?? '')), 4000);
});

test('after a write times out, the next read uses another endpoint without a second wait', async (t) => {
  const { lab, api, took } = bench(t);
  lab.cut('pve1');
  const about = { vmid: 102, since: 0 };
  assert.equal(await took(() => api.createHaGroup('g', ['pve2'])), 10_000);
  assert((await took(() => api.tasks('pve2', about))) < 100);
});

test('a rejected token counts as a response, although it takes 3 s', async (t) => {
  const { lab, clock } = bench(t);
  const dispatcher = labDispatcher(lab, clock, () => 'pve1');
  const api = createPveClient({
    cluster: 'home',
    endpoints: ENDPOINTS,
    credentials: { kind: 'token', token: 'proxwarden@pve!cli=wrong' },
    tls: { kind: 'system' },
    timeoutMs: 10_000,
    runtime: { clock, dispatcher: () => Promise.resolve(dispatcher) },
  });
  const view = await clock.run(api.endpointView(ENDPOINTS[0] ?? ''));
  assert.equal(view.failure, 'auth');
  assert.match(
    view.error ?? '',
    /\(GET \S+\): the API of cluster home rejects the token \(Authentication failed!\)/,
  );
});

test('a hung node costs two timeouts, however many endpoints there are', async (t) => {
  const { lab, api, took } = bench(t);
  api.useEndpoint(ENDPOINTS[1] ?? '');
  lab.kill('pve3');
  assert.equal(await took(() => api.netstat('pve3', { timeoutMs: 2000 })), 4000);
});

test('a read goes to another endpoint if one has no address for the node', async (t) => {
  const clock = new VirtualClock();
  const lab = new Lab({ clock, world: WORLD, randomHex: countingHex() });
  t.after(() => lab.close());
  // Seen on 9.2.11, a minute after a node had booted under heavy load.
  const statusText = "hostname lookup 'pve2' failed - failed to get address info for: pve2";
  const ignorant = new Set(['pve1']);
  const handle: Lab['handle'] = async (node, request) =>
    ignorant.has(node) ? { status: 500, statusText, headers: {}, body: '' } : lab.handle(node, request);
  const api = clientOf(labDispatcher({ handle }, clock, nodeOf), clock, ENDPOINTS);
  assert.deepEqual(await clock.run(api.runningTasks('pve2', 'vzdump')), []);
  // The error remains if no endpoint has an address, as after `pvecm delnode`.
  ignorant.add('pve3');
  lab.kill('pve2');
  await assert.rejects(clock.run(api.runningTasks('pve2', 'vzdump')), isUnknownNode);
});
