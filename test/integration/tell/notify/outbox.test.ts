import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { NotifyTarget } from '../../../../lib/model/inventory/notify.ts';
import type { DeliverRuntime } from '../../../../lib/tell/notify/channels/deliver.ts';
import { createNotifier } from '../../../../lib/tell/notify/notifier.ts';
import { openOutbox } from '../../../../lib/tell/notify/queue/outbox.ts';
import { registerSecret } from '../../../../lib/util/redact.ts';
import { tokenSecret } from '../../../secrets.ts';
import { tempFolder } from '../../../support/observe/probe-helpers.ts';
import { about, NOW } from './about.ts';

const MINUTE = 60_000;

const hook = (name: string, topics: NotifyTarget['topics']): NotifyTarget => ({
  name,
  topics,
  via: { kind: 'exec', path: `/hooks/${name}`, args: [], timeoutMs: 1000 },
});
const PHONE = hook('phone', ['down', 'needs-person']);
const LOG = hook('log', ['down', 'up']);

test('omits the recovery for targets that are notified of the failover result', async (t) => {
  const { notifier, told } = bench(t);
  const one = notifier([hook('all', ['up', 'failover']), hook('some', ['up'])]);
  one.add([about('web is up again', { topic: 'up', about: { kind: 'up', endedBy: 'failover' } })]);
  await one.flush();
  assert.deepEqual(told, ['some: web is up']);
});

test('repeated attempts within one outage are reported once', async (t) => {
  const { notifier, told } = bench(t);
  const one = notifier();
  const cancelled = (downSince: number) => ({ kind: 'cancelled', name: 'failover', downSince }) as const;
  for (const operation of ['op-1', 'op-2'])
    one.add([about('web: failover called off', { key: operation, about: cancelled(NOW) })]);
  one.add([about('web: failover called off', { key: 'op-3', about: cancelled(NOW + 1) })]);
  await one.flush();
  one.add([about('web: failover called off', { key: 'op-3' })]);
  await one.flush();
  assert.deepEqual(
    told.toSorted(),
    ['log', 'phone'].map((to) => `${to}: the failover of web was cancelled`),
  );
});

/** A state directory, a clock that the test sets, and programs whose calls are recorded; `broken` ones fail. */
function bench(t: TestContext) {
  const dir = tempFolder(t);
  const clock = { now: () => now, sleep: () => new Promise<void>(() => undefined) };
  let now = NOW;
  const told: string[] = [];
  const broken = new Set<string>();
  const runtime: DeliverRuntime = {
    clock,
    env: {},
    exec: ({ file, env }) => {
      const name = file.split('/').at(-1) ?? '';
      if (broken.has(name)) return Promise.resolve({ exitCode: 1, stdout: '', stderr: 'no network' });
      told.push(`${name}: ${env['PROXWARDEN_TITLE']}`);
      return Promise.resolve({ exitCode: 0, stdout: '', stderr: '' });
    },
    httpDispatcher: () => Promise.reject(new Error('no HTTP here')),
    dispatcher: () => Promise.reject(new Error('no HTTPS here')),
    mail: () => Promise.reject(new Error('no mail here')),
  };
  return {
    dir,
    told,
    broken,
    wait: (ms: number) => void (now += ms),
    outbox: openOutbox(dir, { clock }),
    /** The notifier that a new process would have. */
    notifier: (targets: readonly NotifyTarget[] = [PHONE, LOG]) =>
      createNotifier({ targets, outbox: openOutbox(dir, { clock }), runtime }),
  };
}

test('each target gets its topics once, in one message', async (t) => {
  const b = bench(t);
  const notifier = b.notifier();
  notifier.add([about('web is down'), about('web is up', { topic: 'up', urgency: 'info' })]);
  notifier.add([about('web is down')]);
  await notifier.flush();
  await notifier.flush();
  assert.deepEqual(b.told, ['phone: web is down', 'log: web is down (+1)']);
  assert.deepEqual([notifier.failures(), b.outbox.waiting()], [[], []]);
});

test('a failed notification is retried with backoff across processes until the network recovers', async (t) => {
  const b = bench(t);
  b.broken.add('phone');
  b.notifier().add([about('web is down')]);
  const attempts: number[] = [];
  for (let minute = 0; minute <= 25; minute += 1) {
    const run = b.notifier();
    await run.flush();
    for (const why of run.failures()) {
      assert.equal(why, 'cannot notify phone (exec): the program exited with code 1: no network');
      attempts.push(minute);
    }
    b.wait(MINUTE);
  }
  assert.deepEqual(attempts, [0, 1, 3, 8, 13, 18, 23]);
  assert.deepEqual(b.told, ['log: web is down'], 'the other target was not held up');
  assert.equal(
    b.outbox.waiting()[0]?.failure,
    'cannot notify phone (exec): the program exited with code 1: no network',
  );
  b.broken.clear();
  b.wait(2 * MINUTE);
  await b.notifier().flush();
  assert.deepEqual(b.told, ['log: web is down', 'phone: web is down']);
});

test("a target's retries go together", async (t) => {
  const b = bench(t);
  const run = b.notifier([PHONE]);
  b.broken.add('phone');
  for (const container of ['web', 'db']) {
    run.add([about(`${container} is down`, { container, about: { kind: 'down' } })]);
    await run.flush();
  }
  b.broken.clear();
  b.wait(MINUTE);
  await run.flush();
  assert.deepEqual(b.told, ['phone: web and db are down']);
});

test('another run resends the notification of a killed run, but only after its claim expires', async (t) => {
  const b = bench(t);
  b.notifier().add([about('web is down')]);
  assert.equal(b.outbox.take([PHONE, LOG]).length, 2, 'claimed before the process is killed');
  await b.notifier().flush();
  assert.deepEqual(b.told, []);
  b.wait(MINUTE);
  await b.notifier().flush();
  assert.deepEqual(b.told, ['phone: web is down', 'log: web is down']);
});

test('setting the clock back does not delay notifications indefinitely', async (t) => {
  const b = bench(t);
  b.broken.add('phone');
  b.notifier([PHONE]).add([about('web is down')]);
  await b.notifier([PHONE]).flush();
  b.broken.clear();
  b.wait(-48 * 60 * MINUTE);
  await b.notifier([PHONE]).flush();
  assert.deepEqual(b.told, ['phone: web is down']);
});

test('a full outbox drops the least urgent notifications first, and all expire after three days', async (t) => {
  const b = bench(t);
  b.broken.add('phone');
  const run = b.notifier([PHONE]);
  run.add([about('first, urgent', { urgency: 'urgent' }), about('mild', { urgency: 'info' })]);
  for (let n = 0; n < 150; n += 1) run.add([about(`down ${n}`)]);
  const titles = b.outbox.waiting().map((entry) => entry.notice.title);
  assert.equal(titles.length, 100);
  assert.ok(!titles.includes('mild') && titles.includes('down 149'));
  b.wait(73 * 60 * MINUTE);
  await run.flush();
  assert.deepEqual(b.outbox.waiting(), []);
  assert.ok(run.failures().includes('gave up notifying phone of "down 149"'));
});

test('an all-clear waits for a month, because its alert may be the last message on the phone', async (t) => {
  const b = bench(t);
  b.broken.add('phone');
  const run = b.notifier([PHONE]);
  const claims = [{ condition: 'guest-down', subject: 'web', state: 'resolved' }] as const;
  run.add([about('db is down'), about('web is up', { urgency: 'info', claims: [...claims] })]);
  const waitingAfter = async (days: number): Promise<string[]> => {
    b.wait(days * 24 * 60 * MINUTE);
    await run.flush();
    return b.outbox.waiting().map(({ notice }) => notice.title);
  };
  assert.deepEqual([await waitingAfter(29), await waitingAfter(2)], [['web is up'], []]);
});

test('an all-clear expires with a later alert about its condition', async (t) => {
  const b = bench(t);
  b.broken.add('phone');
  const run = b.notifier([PHONE]);
  const told = (subject: string, state: 'present' | 'unknown' | 'resolved', at: number) =>
    about(`${subject} ${state}`, { at, claims: [{ condition: 'guest-down', subject, state }] });
  run.add([
    told('web', 'resolved', NOW),
    told('db', 'resolved', NOW),
    told('web', 'present', NOW + MINUTE),
    told('db', 'unknown', NOW + MINUTE),
  ]);
  b.wait(73 * 60 * MINUTE);
  await run.flush();
  assert.deepEqual(
    b.outbox.waiting().map(({ notice }) => notice.title),
    ['db resolved'],
  );
});

test('drops the notifications of targets that were removed from the inventory', async (t) => {
  const b = bench(t);
  b.notifier().add([about('web is down')]);
  await b.notifier([LOG]).flush();
  assert.deepEqual([b.told, b.outbox.waiting()], [['log: web is down'], []]);
});

test('sends missed notifications later, but not those from before notifications were set up', async (t) => {
  const b = bench(t);
  const run = b.notifier([PHONE]);
  run.recover([about('yesterday')]);
  run.recover([about('yesterday'), about('a run was killed before it could say this')]);
  await run.flush();
  assert.deepEqual(b.told, ['phone: a run was killed before it could say this']);
});

test('a corrupt outbox is reported and left unchanged, and does not stop the run', async (t) => {
  const b = bench(t);
  writeFileSync(join(b.dir, 'outbox.json'), '{"version": 1, "wai');
  const run = b.notifier();
  run.add([about('web is down')]);
  await run.flush();
  const said = run.failures();
  assert.match(
    said[0] ?? '',
    /^cannot queue the notification "web is down": outbox .*outbox\.json is corrupt/,
  );
  assert.equal(readFileSync(join(b.dir, 'outbox.json'), 'utf8'), '{"version": 1, "wai');
});

test('an outbox with too many entries is refused before they are validated', (t) => {
  const dir = tempFolder(t);
  const waiting = Array.from({ length: 20_000 }, () => ({}));
  writeFileSync(join(dir, 'outbox.json'), JSON.stringify({ version: 1, waiting, known: [] }));
  const outbox = openOutbox(dir, { clock: { now: () => NOW, sleep: () => Promise.resolve() } });
  assert.throws(() => outbox.waiting(), /is corrupt \(waiting: .*10000/);
});

test('secrets are neither stored in the outbox nor sent', async (t) => {
  const b = bench(t);
  const secret = tokenSecret(7);
  registerSecret(secret);
  b.broken.add('phone');
  const run = b.notifier();
  run.add([about(`web says ${secret}`, { text: `and ${encodeURIComponent(secret)}` })]);
  await run.flush();
  assert.deepEqual(b.told, ['log: web says ***']);
  assert.ok(!readFileSync(join(b.dir, 'outbox.json'), 'utf8').includes(secret));
});

test('removes control characters from text that nodes supply', async (t) => {
  const b = bench(t);
  const run = b.notifier([PHONE]);
  run.add([about('web \u001b[31mis\u202e down\nnow')]);
  await run.flush();
  assert.deepEqual(b.told, ['phone: web is down now']);
});

test('a fault that returns all day leaves most of the quota of ntfy.sh, and delays no news', (t) => {
  const { outbox, wait } = bench(t);
  const via = { kind: 'ntfy', url: { kind: 'url', url: 'https://ntfy.invalid/home' } } as const;
  const targets = [{ name: 'phone', topics: ['down'], via }] satisfies NotifyTarget[];
  const send = (title: string, key: number): string[] => {
    outbox.add([about(title, { key: `${title} ${key}` })], targets);
    const taken = outbox.take(targets);
    outbox.settle(taken, null);
    return taken.map(({ notice }) => notice.title);
  };
  const messages = Array.from({ length: 288 }, (_, n) => {
    wait(5 * MINUTE);
    return send(n % 2 === 0 ? 'pve1 is down' : 'pve1 is back online', n);
  });
  assert.ok(messages.slice(0, 16).every(({ length }) => length === 1));
  assert.equal(messages.filter(({ length }) => length > 0).length, 61);
  assert.equal(messages.flat().length + send('pve2 is down', 0).length, 289);
});
