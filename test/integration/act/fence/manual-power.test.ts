/** Tests how operators confirm that a node is off, and power it off or on manually. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { confirmNodeOff } from '../../../../lib/act/fence/confirm.ts';
import { powerOffManually, powerOnManually } from '../../../../lib/act/fence/manual-power.ts';
import { createSshFence } from '../../../../lib/act/fence/ssh.ts';
import type { FenceConfig } from '../../../../lib/model/inventory/fence.ts';
import type { ShellResult } from '../../../../lib/model/runtime.ts';
import { HOUR, MINUTE } from '../../../support/decide/parts.ts';
import { ActEnvironment, MAY_ALL } from '../environment.ts';
import { Plug, PLUG_CONFIG } from '../plug.ts';

const PLACE = { cluster: 'home', node: 'pve1' };

function bench(t: TestContext): { b: ActEnvironment; plug: Plug } {
  const fences: FenceConfig[] = [PLUG_CONFIG, { driver: 'pve' }, { driver: 'manual', validMs: HOUR }];
  const b = new ActEnvironment(t, {}, (w) => (w.fences['pve1'] = fences), MAY_ALL);
  return { b, plug: new Plug(b) };
}

function confirm(b: ActEnvironment, despitePower = false): Promise<{ readonly notes: readonly string[] }> {
  return b.run(confirmNodeOff(b.context, PLACE, { by: 'me', despitePower }));
}

const noted = (b: ActEnvironment): unknown => b.context.state.read().fenceConfirmed['home/pve1'];

test('refuses to confirm that a responding node is off', async (t) => {
  const { b } = bench(t);
  await assert.rejects(confirm(b, true), /BlockedError: home\/pve1 is not powered off: its API responds/);
  assert.equal(noted(b), undefined);
});

test('requires an explicit override to confirm a node whose plug reports on', async (t) => {
  const { b } = bench(t);
  b.pve.kill('pve1');
  await assert.rejects(
    confirm(b),
    /BlockedError: home\/pve1 is powered on: its http fence device reports power on \(power=on\)/,
  );
  assert.equal(noted(b), undefined);
  await confirm(b, true);
  assert.notEqual(noted(b), undefined);
});

test('accepts a confirmation for an unresponsive node whose plug reports off', async (t) => {
  const { b, plug } = bench(t);
  b.pve.kill('pve1');
  await b.clock.advance(MINUTE);
  plug.power = 'off';
  assert.deepEqual((await confirm(b)).notes, []);
});

test('accepts a confirmation while no node responds, and reports what could not be checked', async (t) => {
  const { b, plug } = bench(t);
  for (const node of ['pve1', 'pve2', 'pve3']) b.pve.kill(node);
  plug.power = 'off';
  assert.match((await confirm(b)).notes.join(), /cannot check whether pve1 responds/);
});

function wanted(yes: string | undefined, driver?: string) {
  return { place: PLACE, yes, driver, dryRun: false };
}

test('switches nothing until the node name is repeated, and lists the affected guests', async (t) => {
  const { b, plug } = bench(t);
  for (const yes of [undefined, 'pve2', 'pve1 ', 'y'])
    await assert.rejects(
      b.run(powerOffManually(b.context, wanted(yes))),
      /InputError: this command powers off pve1; pve1 is online and runs CT 101/,
    );
  for (const yes of [undefined, 'home/pve2'])
    await assert.rejects(
      b.run(powerOnManually(b.context, wanted(yes))),
      /InputError: this command powers on pve1/,
    );
  assert.deepEqual([plug.orders, b.pve.writes], [[], []]);
});

test('a dry run names the affected guests and the fence device, and switches nothing', async (t) => {
  const { b, plug } = bench(t);
  const dry = { ...wanted(undefined), dryRun: true };
  assert.match(
    await b.run(powerOffManually(b.context, dry)),
    /^would power off pve1 using http.*; pve1 is online and runs CT 101.* would be failed over$/,
  );
  await assert.rejects(b.run(powerOnManually(b.context, dry)), /none of its fence drivers supports power-on/);
  assert.deepEqual([plug.orders, b.pve.writes], [[], []]);
});

test('records a power-off before sending it, so that a wrong plug is detected', async (t) => {
  const { b, plug } = bench(t);
  let before: unknown;
  plug.onOff = () => {
    before = b.context.state.read().fenced['home/pve1']?.othersOnline;
    plug.power = 'off';
    b.pve.kill('pve1');
  };
  assert.match(
    await b.run(powerOffManually(b.context, wanted('pve1'))),
    /pve1 is powered off \(http reports power=off\)/,
  );
  assert.deepEqual(before, ['pve2', 'pve3']);
});

const known = (b: ActEnvironment): number =>
  Object.keys(b.context.state.read().takesDown['home/pve1'] ?? {}).length;

test('records a plug as tested if its node stops responding', async (t) => {
  const { b, plug } = bench(t);
  plug.onOff = () => {
    plug.power = 'off';
    b.pve.kill('pve1');
  };
  await b.run(powerOffManually(b.context, wanted('pve1')));
  assert.equal(known(b), 1);
});

test('fails without proof if the plug reports off while its node still responds', async (t) => {
  const { b } = bench(t);
  await assert.rejects(
    b.run(powerOffManually(b.context, wanted('pve1'))),
    /FailedError: the http fence device reports power off, but pve1 still responds/,
  );
  assert.equal(known(b), 0);
});

test('tests a plug even if the only endpoint is another node', async (t) => {
  const { b, plug } = bench(t);
  const api = b.context.apis.get('home');
  assert.ok(api !== undefined);
  const apis = new Map([['home', { ...api, endpoints: api.endpoints.slice(1, 2) }]]);
  const off = () => b.run(powerOffManually({ ...b.context, apis }, wanted('pve1')));
  await assert.rejects(off(), /pve1 still responds/);
  assert.equal(known(b), 0);
  plug.onOff = () => {
    plug.power = 'off';
    b.pve.kill('pve1');
  };
  plug.power = 'on';
  await off();
  assert.equal(known(b), 1);
});

test('a shutdown through the API is not proof that the node is off', async (t) => {
  const { b, plug } = bench(t);
  assert.match(
    await b.run(powerOffManually(b.context, wanted('home/pve1', 'pve'))),
    /was asked to shut down \(pve\) and no longer responds, which does not prove that it is powered off/,
  );
  assert.deepEqual([b.pve.writes, plug.orders], [['shutdown pve1'], []]);
});

test('fails with the plug’s status if the plug ignores the command', async (t) => {
  const { b, plug } = bench(t);
  plug.onOff = () => undefined;
  await assert.rejects(
    b.run(powerOffManually(b.context, wanted('pve1', 'http'))),
    /FailedError: cannot power off pve1: http: power-off requested, and the power status is on/,
  );
});

test('refuses to power on if no driver supports it', async (t) => {
  const { b } = bench(t);
  await assert.rejects(
    b.run(powerOnManually(b.context, wanted('pve1'))),
    /none of its fence drivers supports power-on/,
  );
});

const SSH: readonly (readonly [string, ShellResult, 'on' | 'unknown', RegExp])[] = [
  ['reached', { kind: 'ended', exitCode: 0, output: '' }, 'on', /root shell/],
  [
    'not reached',
    { kind: 'not-sent', why: 'ssh does not reach it' },
    'unknown',
    /not reach it, which does not prove power off/,
  ],
  [
    'lost',
    { kind: 'unknown', why: 'the connection was lost' },
    'unknown',
    /lost, which does not prove power off/,
  ],
];
for (const [what, result, power, detail] of SSH)
  test(`the ssh driver reports ${power}, never off, if the shell is ${what}`, async (t) => {
    const { b } = bench(t);
    const api = b.context.apis.get('home');
    assert.ok(api !== undefined);
    const shell = { kind: 'local' } as const;
    const fence = createSshFence(
      { api, shell, node: 'pve1' },
      { clock: b.clock, shell: () => Promise.resolve(result) },
    );
    const read = await b.run(fence.status());
    assert.equal(read.power, power);
    assert.match(read.detail, detail);
    if (result.kind === 'ended') await b.run(fence.off());
    else await assert.rejects(b.run(fence.off()), /FailedError: cannot power off pve1 over SSH/);
  });
