/** Faults of ProxWarden's own files, and alerts that wait, on two nodes as `init` leaves them. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, before, test } from 'node:test';
import { Home } from '../../../faults/random/default-setup/home.ts';
import { atTerminal } from '../../../faults/random/default-setup/terminal.ts';
import { password } from '../../../secrets.ts';

const home = new Home({ topology: 'on-two', alerts: 'buttons', job: 'all guests', isLarge: false });
const { stage } = home;
before(() => home.init());
after(() => stage.close());

/** The notifications of that many runs per node. */
async function poll(times: number): Promise<Home['inbox']> {
  const start = home.inbox.length;
  await home.step(`cron on ${home.hosts.join(' ')}, ${times} times`, 'join');
  return home.inbox.slice(start);
}

const titles = (inbox: Home['inbox']): string[] => inbox.map(({ title }) => title).toSorted();

/** Each fault returns its repair. */
function damage(path: string, change = (): void => writeFileSync(path, '{')): () => void {
  const bytes = readFileSync(path);
  change();
  return () => writeFileSync(path, bytes, { mode: 0o600 });
}

function fillDisks(): () => void {
  stage.machines.disk.full = /:\/var\/lib/;
  return () => void (stage.machines.disk.full = null);
}

const shared = (name: string): string => join(stage.machines.stateOf('pve1'), name);
const token = join(stage.folder, 'home.token');
const BOTH = ['pve1', 'pve2'];

for (const [cause, hosts, begin] of [
  ['no space left', BOTH, fillDisks],
  ['home.token', ['pve1'], () => damage(token, () => rmSync(token))],
  ['record.state.json is corrupt', ['pve2'], () => damage(join(stage.folder, 'pve2/var/record/state.json'))],
  ['outbox.json.gz is corrupt', ['pve1'], () => damage(shared('outbox.json.gz'))],
] satisfies [string, string[], () => () => void][])
  test(`"${cause}" is alerted once, shown by status, and resolved`, async () => {
    if (cause.startsWith('outbox')) await home.step('run pause --for 1h', 'run unpause');
    const repair = begin();
    const alerts = await poll(4);
    await home.step('as pve2', 'run status', `expect said /${cause}/`);
    assert.notEqual(stage.exit, 0);
    repair();
    assert.deepEqual(
      titles(alerts),
      hosts.map((host) => `ProxWarden is failing on ${host}`),
    );
    for (const { text } of alerts) assert.match(text, new RegExp(cause));
    assert.deepEqual(
      titles(await poll(2)),
      hosts.map((host) => `Resolved: ProxWarden is working again on ${host}`),
    );
    await home.step('run status', 'expect exit 0');
  });

test('an outbox that is repaired during a poll of the service gets its all-clear', async (t) => {
  await home.step('run pause --for 1h', 'run unpause');
  const start = home.inbox.length;
  const repair = damage(shared('outbox.json.gz'));
  await home.minutes(2);
  let isRepaired = false;
  const serve = stage.labs.serve.bind(stage.labs);
  const slow = t.mock.method(stage.labs, 'serve', async (...call: Parameters<typeof serve>) => {
    // By then the polls of both nodes have begun.
    await stage.clock.sleep(100);
    if (!isRepaired) repair();
    isRepaired = true;
    return serve(...call);
  });
  await home.tick();
  slow.mock.restore();
  assert.ok(isRepaired);
  await home.minutes(2);
  await home.step('join');
  assert.deepEqual(
    titles(home.inbox.slice(start)).map((title) => title.replace(/ on pve\d$/, '')),
    ['ProxWarden is failing', 'Resolved: ProxWarden is working again'],
  );
});

test('a damaged shared state is alerted by one node, each time, and obeying ends it', async () => {
  const stopped = 'ProxWarden has stopped, no guest is protected';
  const repair = damage(shared('state.json.gz'));
  assert.deepEqual(titles(await poll(4)), [stopped]);
  await home.step('as pve2', 'run status', 'expect said /state.json.gz is corrupt/', 'expect exit 1');
  repair();
  assert.deepEqual(titles(await poll(2)), ['Resolved: ProxWarden is working again']);

  damage(shared('state.json.gz'));
  const alerts = await poll(4);
  assert.deepEqual(titles(alerts), [stopped]);
  const [, command = '', path = ''] =
    /^→ Run `(sha256sum <(\S+) .*)` on pve\d/.exec(alerts[0]?.text ?? '') ?? [];
  const obey = (): number | null =>
    spawnSync('sh', ['-c', command.replaceAll(path, shared(basename(path)))]).status;
  assert.equal(obey(), 0);
  const paused = await poll(2);
  assert.deepEqual(titles(paused), ['ProxWarden is paused, no guest is protected (+1)']);
  assert.match(paused[0]?.text ?? '', /^→ .*`proxwarden unpause`[^]*ProxWarden is working again/);
  await home.step('run unpause');
  await poll(2);
  assert.equal(obey(), 1, 'the repaired state stays');
  await home.step('run status', 'expect exit 0');
});

test('if the node that has reported a damaged state fails, the other one alerts', async () => {
  const repair = damage(shared('state.json.gz'));
  const sender = /on (pve\d)/.exec((await poll(4))[0]?.text ?? '')?.[1] ?? '';
  await home.step(`kill ${sender}`);
  const alerts = await poll(3);
  await home.step(`revive ${sender}`, 'wait 3m');
  repair();
  await poll(3);
  assert.deepEqual(titles(alerts), [`ProxWarden has stopped, with ${sender} offline`]);
});

test('a node with a full disk reports the failure of the other, and a reboot does not lose the all-clear', async () => {
  const repair = fillDisks();
  await poll(2);
  await home.step('kill pve1');
  const alerts = await poll(4);
  assert.deepEqual(titles(alerts), ['ProxWarden is failing on pve2, with pve1 offline']);
  assert.match(alerts[0]?.text ?? '', /Not responding: web and hass/);
  repair();
  await home.step('revive pve1', 'wait 3m');
  assert.equal(titles(await poll(3)).filter((title) => title.includes('working again')).length, 2);
});

test('a reboot does not lose an undelivered alert, and a new token waits for quorum', async () => {
  const repair = damage(token, () => rmSync(token));
  await home.step('ntfy answers 503');
  await poll(1);
  await home.step('kill pve1', 'wait 20s', 'as pve2');
  const { code, output } = await atTerminal(stage, 'init --new-token', [[/Password/, password('root')]]);
  await home.step('revive pve1', 'wait 3m', 'ntfy answers 200');
  const alerts = await poll(2);
  repair();
  await poll(2);
  assert.deepEqual(titles(alerts), ['ProxWarden is failing on pve1']);
  assert.equal(code, 1);
  assert.match(output, /no node has quorum/);
});

test('an alert that a node without quorum could not send arrives as past, with its all-clear', async () => {
  await home.step('ntfy answers 503', 'kill pve1');
  await poll(3);
  await home.step('revive pve1', 'wait 3m', 'ntfy answers 200');
  const late = await poll(4);
  const all = late.map(({ title, text }) => `${title} ${text}`).join('\n');
  assert.match(all, /pve1 is back online[^]*Earlier: pve1 was down/);
  assert.doesNotMatch(all, /unplug|proxwarden failover/);
  assert.deepEqual(
    late.flatMap(({ buttons }) => buttons),
    [],
  );
});

test('no question follows the confirmation', async () => {
  await home.step('kill pve1');
  await poll(3);
  await home.step('press /Review/');
  await home.minutes(1);
  await home.step('press /cord is pulled/');
  const start = home.inbox.length;
  await home.minutes(5, () => home.down.length === 0);
  assert.deepEqual([home.down, home.inbox.slice(start).flatMap(({ buttons }) => buttons)], [[], []]);
});

test('the warning about the missing node of two ends with its return, in the same message', async () => {
  await home.step('wait 24h');
  assert.match(JSON.stringify(await poll(3)), /would not survive a node failure/);
  await home.step('revive pve1');
  const later = titles(await poll(8));
  assert.deepEqual(
    later.filter((title) => /back online|risk/.test(title)).map((title) => title.replace(/ \(.*/, '')),
    ['pve1 is back online'],
  );
});
