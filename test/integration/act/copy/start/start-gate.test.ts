/** Tests how the start gate treats a locked copy, and when a running copy is not stopped for a restart or a move. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startGate, stopGate } from '../../../../../lib/act/copy/start/start-gate.ts';
import { PveError } from '../../../../../lib/util/errors.ts';
import { at } from '../../../../support/decide/parts.ts';
import { stoppedOriginal } from '../../../rules/stage.ts';
import { ActEnvironment } from '../../environment.ts';

const ORIGINAL = at('pve1/101@0');

/** Runs the gate for a start in place, and fails if that polls more often than expected. */
function gate(bench: ActEnvironment, maxPolls: number): Promise<number> {
  let polls = 0;
  const onObserved = (): void => assert.ok((polls += 1) <= maxPolls, 'too many polls');
  return bench.run(
    startGate({ ...bench.context, onObserved }, { guest: bench.guest, copy: ORIGINAL, from: null }),
  );
}

test('an unlocked copy passes the gate with one poll', async (t) => {
  const bench = stoppedOriginal(t);
  assert.ok((await gate(bench, 1)) > bench.clock.now());
});

test('a lock that no running backup explains is refused at once', async (t) => {
  const bench = stoppedOriginal(t);
  bench.pve.edit(101, { lock: 'backup' });
  await assert.rejects(gate(bench, 1), /CT 101 is locked \(backup\)/);
});

function refuseNetstat({ api }: ActEnvironment): void {
  api.netstat = () => Promise.reject(new PveError('403', { outcome: 'refused', status: 403 }));
}

function delayDetails({ api, clock }: ActEnvironment): void {
  const plain = { ...api };
  api.guestDetail = async (...call) => {
    await clock.sleep(9_500);
    return plain.guestDetail(...call);
  };
}

const obstacles: readonly (readonly [string, RegExp, (bench: ActEnvironment) => unknown])[] = [
  ['the nodes are too slow for the proof of a start', /the nodes take 9\.\d s to report/, delayDetails],
  [
    'it could not be started again',
    /would not be allowed to start again: CT 101 is locked \(migrate\)/,
    ({ pve }) => pve.edit(101, { lock: 'migrate' }),
  ],
  ['nothing could prove that it has stopped', /the netstat of pve1 cannot be read/, refuseNetstat],
];
for (const [what, why, change] of obstacles)
  test(`a running copy is not stopped for a move if ${what}`, async (t) => {
    const bench = new ActEnvironment(t);
    change(bench);
    await assert.rejects(bench.run(stopGate(bench.context, bench.guest, ORIGINAL)), why);
  });

test('a restart in place needs no proof that the copy has stopped', async (t) => {
  const bench = new ActEnvironment(t);
  refuseNetstat(bench);
  assert.deepEqual(await bench.run(stopGate(bench.context, bench.guest, ORIGINAL, 'restart')), []);
});
