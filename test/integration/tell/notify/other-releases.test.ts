/** Which stored alerts a run ends, beside the other releases that poll its state. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createNotifier } from '../../../../lib/tell/notify/notifier.ts';
import { usableOutbox } from '../../../../lib/tell/notify/outbox.ts';
import { sendAlerts } from '../../../../lib/tell/notify/send-alerts.ts';
import { VERSION } from '../../../../lib/util/version.ts';
import { ActEnvironment } from '../../act/environment.ts';

const [EARLIER, LATER] = ['0.4.0', `${VERSION}.1`];

for (const [name, key, release, other, agoMs, remains] of [
  ['of an unknown kind', 'future home', undefined, VERSION, 0, true],
  ['that only a later release finds', 'paused', LATER, LATER, 0, true],
  ['of a later release that has stopped', 'paused', LATER, LATER, 600_000, false],
  ['that both this and a later release find', 'paused', undefined, LATER, 0, false],
  ['that an earlier release finds', 'paused', undefined, EARLIER, 0, true],
  ['of an earlier release that has stopped', 'paused', undefined, EARLIER, 600_000, false],
  ['that only this release has found', 'paused', VERSION, EARLIER, 0, false],
] as const)
  test(`a run ${remains ? 'leaves' : 'ends'} an alert ${name}`, async (t) => {
    const bench = new ActEnvironment(t);
    const { inventory, state, runtime } = bench.context;
    const notifier = createNotifier({ targets: [], outbox: usableOutbox(state, runtime), runtime });
    const add = t.mock.method(notifier, 'add');
    const now = bench.clock.now();
    await state.update((stored) => {
      stored.needs[key] = { since: now, toldAt: now, container: null, title: 'a', text: 'b', release };
      stored.releases = { pve2: { version: other, polledAt: now - agoMs, hasCurrentHold: true } };
    });
    const { observation } = bench.world;
    const result = {
      observation,
      state: state.read(),
      problems: [],
      decisions: [],
      outcomes: [],
      findings: [],
    };
    await bench.run(sendAlerts({ inventory, state, notifier, runtime }, result, []));
    assert.equal(Object.hasOwn(state.read().needs, key), remains);
    assert.equal(add.mock.calls.flatMap((call) => call.arguments[0]).length, remains ? 0 : 1);
  });
