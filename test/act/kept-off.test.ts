/**
 * Tests how a dead node's original is kept off without a guard: the written config, who relies on it, and when a guard is
 * needed after all.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { disableOnbootByShell } from '../../lib/act/copy/onboot-by-shell.ts';
import { restoreOnbootByShell } from '../../lib/act/original/restore-onboot.ts';
import type { OperationContext } from '../../lib/act/operation/steps.ts';
import type { StepRecord } from '../../lib/model/operation.ts';
import { at, MINUTE } from '../decide/parts.ts';
import { ActBench } from './bench.ts';

const ORIGINAL = at('pve1/101@0');
const RECORD: StepRecord = {
  name: 'undo: guard',
  status: 'started',
  startedAt: 0,
  endedAt: null,
  note: '',
  task: null,
};

/** pve1 has lost its power, and a person has confirmed that. A root shell answers on the other nodes. */
async function dead(t: TestContext): Promise<ActBench> {
  const bench = new ActBench(t, {}, (world) => {
    world.fences['pve1'] = [{ driver: 'manual', validMs: 60 * MINUTE }];
  });
  bench.openShells();
  await bench.look();
  bench.pve.kill('pve1');
  await bench.clock.advance(MINUTE);
  const word = { by: 'anna', at: bench.clock.now() };
  await bench.context.state.update((s) => void (s.fenceConfirmed['home/pve1'] = word));
  return bench;
}

function operationOf(bench: ActBench): OperationContext {
  return bench.operation({ guard: { sid: 'ct:101', group: '' } });
}

const off = (bench: ActBench, context = operationOf(bench)): Promise<string | null> =>
  bench.run(disableOnbootByShell(context, bench.api, ORIGINAL));

test('it notes itself beside whoever else relies on it, and the last one to go gives the old value back', async (t) => {
  for (const other of ['', 'op-other']) {
    const bench = await dead(t);
    const { pve } = bench;
    const context = operationOf(bench);
    const note = (by: string): string => `proxwarden-onboot: was=1 by=${by}`;
    if (other !== '') pve.edit(101, { onboot: '0', description: note(other) });
    const before = pve.config(101);
    for (let twice = 0; twice < 2; twice += 1)
      assert.match((await off(bench, context)) ?? '', /has onboot=0 in its config/);
    const by = [other, context.op.id].filter(Boolean).join('_');
    assert.deepEqual(pve.config(101), { ...before, onboot: false, description: note(by) });
    const back = (): Promise<string | null> =>
      bench.run(restoreOnbootByShell(context, { ...RECORD }, bench.api, ORIGINAL));
    assert.match(
      (await back()) ?? '',
      other === '' ? /has its onboot=1 back$/ : /keeps onboot=0 for op-other$/,
    );
    assert.deepEqual(pve.config(101), before);
    assert.equal(await back(), null);
  }
});

const NOT: readonly (readonly [string, (bench: ActBench) => unknown])[] = [
  ['its node may still live', (b) => b.context.state.update((state) => void (state.fenceConfirmed = {}))],
  [
    'the shell can not be had',
    (b) => (b.shellResult = () => ({ kind: 'not-sent', why: 'ssh does not reach it' })),
  ],
  [
    'the HA manager has an entry of it',
    (b) => b.run(b.pve.admin('POST', '/cluster/ha/resources', { sid: 'ct:101', state: 'ignored' })),
  ],
];
for (const [why, change] of NOT)
  test(`a guard has to do: ${why}`, async (t) => {
    const bench = await dead(t);
    const before = bench.pve.text(101);
    await change(bench);
    assert.equal(await off(bench), null);
    assert.equal(bench.pve.text(101), before);
  });
