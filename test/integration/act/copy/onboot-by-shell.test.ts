/**
 * Tests how the original on a failed node is kept stopped with onboot=0: the written config, the operations that rely on it,
 * and when the HA autostart block is needed instead.
 */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { disableOnbootByShell } from '../../../../lib/act/copy/onboot-by-shell.ts';
import type { OperationContext } from '../../../../lib/act/operation/steps.ts';
import { restoreOnbootByShell } from '../../../../lib/act/original/restore-onboot.ts';
import type { StepRecord } from '../../../../lib/model/operation.ts';
import { at, MINUTE } from '../../../support/decide/parts.ts';
import { ActEnvironment } from '../environment.ts';

const ORIGINAL = at('pve1/101@0');
const RECORD: StepRecord = {
  name: 'undo: guard',
  status: 'started',
  startedAt: 0,
  endedAt: null,
  note: '',
  task: null,
};

/** pve1 has lost power, and an operator has confirmed that. The other nodes have a root shell. */
async function dead(t: TestContext): Promise<ActEnvironment> {
  const bench = new ActEnvironment(t, {}, (world) => {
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

function operationOf(bench: ActEnvironment): OperationContext {
  return bench.operation({ guard: { sid: 'ct:101', group: '' } });
}

const off = (bench: ActEnvironment, context = operationOf(bench)): Promise<string | null> =>
  bench.run(disableOnbootByShell(context, bench.api, ORIGINAL));

test('the note lists every operation that relies on onboot=0, and the last one restores the old value', async (t) => {
  for (const other of ['', 'op-other']) {
    const bench = await dead(t);
    const { pve } = bench;
    const context = operationOf(bench);
    const note = (by: string): string => `proxwarden-onboot: was=1 by=${by}`;
    if (other !== '') pve.edit(101, { onboot: '0', description: note(other) });
    const before = pve.config(101);
    for (let twice = 0; twice < 2; twice += 1)
      assert.match((await off(bench, context)) ?? '', /CT 101 now has onboot=0/);
    const by = [other, context.op.id].filter(Boolean).join('_');
    assert.deepEqual(pve.config(101), { ...before, onboot: false, description: note(by) });
    const back = (): Promise<string | null> =>
      bench.run(restoreOnbootByShell(context, { ...RECORD }, bench.api, ORIGINAL));
    assert.match(
      (await back()) ?? '',
      other === '' ? /^CT 101 on pve1 has onboot=1 again$/ : /keeps onboot=0 because of op-other$/,
    );
    assert.deepEqual(pve.config(101), before);
    assert.equal(await back(), null);
  }
});

const NOT: readonly (readonly [string, (bench: ActEnvironment) => unknown])[] = [
  [
    'the node may still be running',
    (b) => b.context.state.update((state) => void (state.fenceConfirmed = {})),
  ],
  [
    'no root shell is available',
    (b) => (b.shellResult = () => ({ kind: 'not-sent', why: 'ssh does not reach it' })),
  ],
  [
    'the guest has an HA entry',
    (b) => b.run(b.pve.admin('POST', '/cluster/ha/resources', { sid: 'ct:101', state: 'ignored' })),
  ],
];
for (const [why, change] of NOT)
  test(`leaves the config to the HA autostart block if ${why}`, async (t) => {
    const bench = await dead(t);
    const before = bench.pve.text(101);
    await change(bench);
    assert.equal(await off(bench), null);
    assert.equal(bench.pve.text(101), before);
  });
