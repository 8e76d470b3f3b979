import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { MockAgent } from 'undici';
import { checkPairs } from '../../../../lib/act/fence/check-pairs.ts';
import { fenceNode } from '../../../../lib/act/fence/fence.ts';
import { beginFenceAttempt, endFenceAttempt } from '../../../../lib/act/fence/shared-attempt.ts';
import { planBootWatch } from '../../../../lib/act/run/watch-boot.ts';
import type { FenceConfig } from '../../../../lib/model/inventory/fence.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import type { PveApi } from '../../../../lib/pve/api.ts';
import { BlockedError } from '../../../../lib/util/errors.ts';
import { copyOf, HOUR } from '../../../support/decide/parts.ts';
import { World } from '../../../support/decide/world.ts';
import { NODE, paired, passedCheck, PEER } from '../../../unit/decide/pair-world.ts';
import { ActEnvironment } from '../environment.ts';
import { Plug, PLUG_CONFIG } from '../plug.ts';

/** Tries to claim the fence of `place`. Like invariant 5, it refuses if the witness was already fenced when it was queried. */
function claim(
  b: ActEnvironment,
  place: string,
  witness: string,
  meanwhile?: () => Promise<void>,
): Promise<string | null> {
  return beginFenceAttempt({
    context: b.context,
    guest: b.guest,
    place,
    drivers: 1,
    isOff: () => Promise.resolve(null),
    allowed: async () => {
      if (b.context.state.read().fenced[witness] !== undefined) throw new BlockedError('the witness is off');
      await meanwhile?.();
      return [witness];
    },
  });
}

test('no fence is claimed while the fence of the witness is in progress', async (t) => {
  const b = new ActEnvironment(t);
  await b.run(claim(b, PEER, NODE));
  await b.clock.advance(5_000);
  let asked = 0;
  const attempt = beginFenceAttempt({
    context: b.context,
    guest: b.guest,
    place: NODE,
    drivers: 1,
    isOff: () => Promise.resolve(null),
    // The witness still responds at first, since its plug has not switched yet.
    allowed: () =>
      (asked += 1) < 3 ? Promise.resolve([PEER]) : Promise.reject(new BlockedError('the witness is off')),
  });
  await assert.rejects(b.run(attempt), BlockedError);
  assert.deepEqual(Object.keys(b.context.state.read().fenced), [PEER]);
});

test('no fence is claimed if the fence of the witness began and ended since invariant 5 was checked', async (t) => {
  const b = new ActEnvironment(t);
  const attempt = claim(b, NODE, PEER, async () => {
    await claim(b, PEER, NODE);
    await endFenceAttempt(b.context, b.guest, PEER);
  });
  await assert.rejects(b.run(attempt), BlockedError);
  assert.deepEqual(Object.keys(b.context.state.read().fenced), [PEER]);
});

test('a node of a pair that has joined a cluster is fenced with the cluster’s nodes as observers', async (t) => {
  const b = new ActEnvironment(t, {}, (w) => (w.fences['pve1'] = [PLUG_CONFIG]));
  const plug = new Plug(b);
  await b.look();
  b.pve.cut('pve1');
  await b.clock.advance(20_000);
  const context = { ...b.context, inventory: paired(b.context.inventory).inventory };
  await b.run(fenceNode(context, b.guest, { cluster: 'home', node: 'pve1' }));
  assert.deepEqual(plug.orders, ['off']);
  assert.deepEqual(context.state.read().fenced[NODE]?.othersOnline, ['pve2', 'pve3']);
});

test('the daily check is repeated at once when the address of the node changes', async (t) => {
  const b = new ActEnvironment(t);
  const { inventory, cluster } = paired(b.context.inventory);
  const asked: string[] = [];
  const witness: PveApi = {
    ...b.api,
    reachFrom: (_node, url) => {
      asked.push(url);
      return Promise.resolve({ result: 'online', detail: 'it responds' });
    },
  };
  const context = { ...b.context, inventory, apis: new Map([...b.context.apis, ['cellar', witness]]) };
  const w = new World(['pve1']);
  w.view.standalone = true;
  w.observation.clusters['cellar'] = { ...new World(['pve2']).view, cluster: 'cellar', standalone: true };
  const check = passedCheck(cluster, b.clock.now() - HOUR);
  await b.run(context.state.update((s) => void (s.pairChecks = { [NODE]: check })));
  await b.run(checkPairs(context, w.observation));
  assert.deepEqual(asked, []);
  w.node('pve1').ip = '10.0.0.21';
  await b.run(checkPairs(context, w.observation));
  assert.deepEqual(asked, ['https://10.0.0.21:8006/']);
  assert.equal(context.state.read().pairChecks?.[NODE]?.url, 'https://10.0.0.21:8006/');
});

/** Whether `fence on` may cut the power again, if the plugs of the node read like this beforehand. */
async function mayCut(t: TestContext, readings: readonly string[]): Promise<boolean | undefined> {
  const agent = new MockAgent();
  agent.disableNetConnect();
  const fences = readings.map((power, index): FenceConfig => {
    const origin = `http://192.0.2.${index + 1}`;
    agent.get(origin).intercept({ path: '/status' }).reply(200, { power }).persist();
    return {
      driver: 'http',
      off: { url: `${origin}/off`, method: 'POST' },
      status: { url: `${origin}/status`, method: 'GET', field: 'power', off: 'off' },
      timeoutMs: 1000,
    };
  });
  const b = new ActEnvironment(t, {}, (w) => (w.fences['pve1'] = fences));
  b.plugs = agent;
  const current = copyOf({ cluster: 'cellar', node: 'pve2', vmid: 1_000_101, epoch: 1 });
  await b.run(b.context.state.update((s) => void (s.containers['dns'] = { ...emptyGuestState(), current })));
  const context = { ...b.context, inventory: paired(b.context.inventory).inventory };
  return (await b.run(planBootWatch(context, { cluster: 'home', node: 'pve1' }, false)))?.mayCut;
}

test('`fence on` does not cut the power of a node that one of its plugs has been supplying', async (t) => {
  assert.equal(await mayCut(t, ['off', 'off']), true);
  assert.equal(await mayCut(t, ['off', 'on']), false);
});
