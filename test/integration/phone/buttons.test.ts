/** `init` enables the buttons only after one has been pressed. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { offerAlertTarget } from '../../../lib/features/setup/cli/init/devices/alerts.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { readSecret } from '../../../lib/inventory/secrets.ts';
import { SimulatedNtfy } from '../../support/harness/ntfy.ts';
import { listen } from '../../support/observe/probe-helpers.ts';
import { person } from '../cli/init-person.ts';
import { rootStage } from '../cli/init-stage-root.ts';

/** Answers the offer for a topic whose name can be guessed. */
async function offer(t: TestContext, isPressed: boolean, lastAnswers: (guest: string) => string[]) {
  const ntfy = new SimulatedNtfy();
  ntfy.onReceived = ({ actions }) => void (isPressed && actions.length > 0 && ntfy.press(/Test button/));
  const server = createServer((request, response) => {
    void readText(request).then(async (body) =>
      response.end((await ntfy.handle(request.url ?? '', body)).body),
    );
  });
  const url = `http://127.0.0.1:${await listen(t, server)}/guessable`;
  const { initContext, passwordFile } = await rootStage(t);
  const context = initContext('new', { passwordFile });
  const result = await init(context);
  const [guest = ''] = Object.keys(loadInventory(context.dir, { env: {} }).guests);
  const { invocation } = context;
  // The polls for the reply do not wait; the deadlines of requests do.
  const { clock } = invocation.runtime;
  const quick = {
    now: () => clock.now(),
    sleep: (ms: number, signal?: AbortSignal) => clock.sleep(ms === 5_000 ? 0 : ms, signal),
  };
  const hurried = {
    ...context,
    invocation: { ...invocation, runtime: { ...invocation.runtime, clock: quick } },
  };
  await offerAlertTarget(result, loadInventory(context.dir), {
    ...hurried,
    asker: person('ntfy', url, 'yes', '', ...lastAnswers(guest)),
    flags: { ...context.flags, yes: false },
  });
  const { notify, guests } = loadInventory(context.dir, { env: {} });
  const via = notify.to[0]?.via;
  assert.ok(via?.kind === 'ntfy' && via.url.kind === 'file');
  return {
    via,
    topic: readSecret(via.url, {}),
    told: context.told,
    guest: guests[guest],
    text: readFileSync(result.file, 'utf8'),
  };
}

test('a pressed button enables them, on a generated topic', async (t) => {
  const { via, topic, told, guest, text } = await offer(t, true, (name) => ['nobody', name]);
  assert.match(told, /Anybody who can read the topic/);
  const [name = ''] = /pw-[0-9a-f]{32}$/.exec(topic) ?? [];
  assert.ok(via.confirm === true && name !== '' && told.includes(name) && !text.includes(name));
  assert.equal(guest?.failover.proof, 'offline-accepted');
});

test('without a press, alerts have no buttons', async (t) => {
  const { via, topic, told } = await offer(t, false, () => []);
  assert.match(told, /The buttons stay off.*no reply has arrived/);
  assert.deepEqual([via.confirm, topic.endsWith('/guessable')], [undefined, true]);
});
