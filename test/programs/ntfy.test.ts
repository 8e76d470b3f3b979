/** Runs the buttons against the real ntfy server on loopback, and presses them in its web app if the build has one. */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { systemRuntime } from '../../lib/cli/system-runtime.ts';
import type { PhoneTarget } from '../../lib/features/phone/model/channel.ts';
import { awaitReply, callNtfy, pollReplies } from '../../lib/features/phone/tell/ntfy.ts';
import { testReplyPath } from '../../lib/features/phone/tell/round-trip.ts';
import { labDispatcher } from '../../lib/lab/dispatcher.ts';
import type { LabRequest, LabResponse } from '../../lib/lab/types.ts';
import { CHROMIUM, openBrowser, type Browser } from '../integration/tell/report/browser.ts';
import { scratchFolder } from '../scratch.ts';
import { NTFY_TOPIC } from '../support/harness/ntfy.ts';
import { here } from '../support/harness/programs.ts';
import { loadScenario } from '../support/harness/scenario.ts';
import { Stage } from '../support/harness/stage.ts';
import { carryOut } from '../support/harness/steps.ts';

/** Without NTFY_ variables, which would configure the server. */
const ENV = { PATH: process.env['PATH'] };
const has = (program: string, ...args: string[]): boolean =>
  spawnSync(program, args, { env: ENV }).status === 0;
const skip = !has('ntfy', 'serve', '--help') && 'ntfy is not installed';
const { signal } = new AbortController();

async function until<T>(what: string, condition: () => Promise<T | false>): Promise<T> {
  for (const end = Date.now() + 120_000; Date.now() < end; await sleep(100)) {
    const value = await condition();
    if (value !== false) return value;
  }
  return assert.fail(`waited in vain until ${what}`);
}

/** Starts a server with only these settings, so it has no upstream. `admin` runs one of its commands. */
async function startNtfy(t: TestContext, settings: (folder: string) => object = () => ({})) {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const address = probe.address();
  assert.ok(address !== null && typeof address === 'object');
  await once(probe.close(), 'close');
  const url = `http://127.0.0.1:${address.port}`;
  const folder = scratchFolder('ntfy');
  const config = join(folder, 'server.yml');
  writeFileSync(
    config,
    JSON.stringify({ 'base-url': url, 'listen-http': new URL(url).host, ...settings(folder) }),
  );
  const server = spawn('ntfy', ['serve', '--config', config], { env: ENV, stdio: 'ignore' });
  const exited = once(server, 'exit');
  t.after(async () => {
    server.kill('SIGKILL');
    await exited;
    rmSync(folder, { recursive: true });
  });
  await until('ntfy responds', () =>
    fetch(`${url}/v1/health`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  const admin = (command: string, ...args: string[]): string => {
    const env = { ...ENV, NTFY_PASSWORD: 'only for this test' };
    const { status, stdout, stderr } = spawnSync('ntfy', [command, '--config', config, ...args], {
      env,
      encoding: 'utf8',
    });
    assert.equal(status, 0, stderr);
    return `${stdout}${stderr}`;
  };
  return { url, admin };
}

/** A synchronous request, so that the scenario's virtual clock stands still meanwhile. */
function forward(origin: string, { method, path, body }: LabRequest): LabResponse {
  const args = [
    '-q',
    '-sS',
    '--noproxy',
    '*',
    '-w',
    '%{http_code}',
    ...(method === 'GET' ? [] : ['--data-binary', '@-']),
  ];
  const { stdout } = spawnSync('curl', [...args, `${origin}${path}`], {
    input: body,
    encoding: 'utf8',
    env: ENV,
  });
  return { status: Number(stdout.slice(-3)), statusText: '', headers: {}, body: stdout.slice(0, -3) };
}

/** Presses the newest button with that label, and waits for the server's response. */
async function pressInBrowser(browser: Browser, label: string): Promise<void> {
  const replies = (): number =>
    browser.events.filter(
      ({ method, params }) =>
        method === 'Network.responseReceived' && JSON.stringify(params).includes('/pw-reply-'),
    ).length;
  const before = replies();
  const click = `(() => {
    const newest = document.querySelector('[role=listitem].MuiCard-root');
    const button = [...(newest?.querySelectorAll('button') ?? [])].find((one) => one.textContent === ${JSON.stringify(label)});
    button?.click();
    return button !== undefined;
  })()`;
  await until(
    `the newest notification has the button "${label}"`,
    async () => (await browser.evaluate(click)) === true,
  );
  await until('the web app has posted the reply', async () => replies() > before);
}

const Stored = z.object({
  actions: z.array(z.object({ label: z.string(), url: z.string(), method: z.string(), body: z.string() })),
});

/** Sends the request that the server has stored for that button of the newest notification. */
async function pressAsApp(url: string, label: string): Promise<void> {
  const messages = (await (await fetch(`${url}/${NTFY_TOPIC}/json?poll=1`)).text()).trim().split('\n');
  const button = Stored.parse(JSON.parse(messages.at(-1) ?? '')).actions.find((one) => one.label === label);
  assert.ok(button?.url.startsWith(`${url}/`) === true, `there is no button "${label}"`);
  assert.ok((await fetch(button.url, { method: button.method, body: button.body })).ok);
}

const WITH_CURL = { skip: skip || (!has('curl', '--version') && 'curl is not installed') };

test('the buttons that ntfy stores review, power-cycle and fail over', WITH_CURL, async (t) => {
  const { url } = await startNtfy(t);
  await playOutages(t, url, (label) => pressAsApp(url, label));
});

test('they do the same in the web app of ntfy', WITH_CURL, async (t) => {
  if (CHROMIUM === undefined) return t.skip('chromium is not installed');
  const { url } = await startNtfy(t);
  if ((await (await fetch(url)).text()) === '') return t.skip('this build of ntfy has no web app');
  const browser = await openBrowser(t);
  await browser.send('Network.enable');
  await browser.send('Page.navigate', { url: `${url}/${NTFY_TOPIC}` });
  await playOutages(t, url, (label) => pressInBrowser(browser, label));
});

async function playOutages(
  t: TestContext,
  url: string,
  press: (label: string) => Promise<void>,
): Promise<void> {
  const scenario = loadScenario('phone-plug');
  const world = scenario.world;
  const stage = new Stage(world, { inventory: scenario.inventory });
  t.after(() => stage.close());
  stage.program = (call) => {
    const handle = async (origin: string, request: LabRequest): Promise<LabResponse> =>
      origin === url ? forward(origin, request) : call.serve('http', origin, request);
    const httpDispatcher = async () => labDispatcher({ handle }, call.clock, (origin) => origin);
    const env = { ...call.runtime.env, NTFY_URL: `${url}/${NTFY_TOPIC}` };
    return here({ ...call, runtime: { ...call.runtime, env, httpDispatcher } });
  };
  const play = async (...steps: string[]): Promise<void> => {
    for (const step of steps) {
      await carryOut(stage, step);
      stage.check();
    }
  };

  await play('cron', 'kill pve1', 'cron 3');
  await press('Review failover');
  await play('cron', 'join', 'expect no calls');
  await press('Power-cycle pve1');
  await play('cron', 'join', 'cron 3', 'expect running web on pve1', 'kill pve1', 'cron 3');
  await press('Review failover');
  await play('cron', 'join');
  await press('Power off pve1 and fail over');
  await play('cron', 'join', 'expect running web on pve2', 'expect plug pve1 off');
}

function targetAt(url: string, token?: string) {
  const via = { kind: 'ntfy', url: { kind: 'env', name: 'URL' }, confirm: true } as const;
  const target: PhoneTarget = {
    name: 'phone',
    topics: ['needs-person'],
    via: token === undefined ? via : { ...via, token: { kind: 'env', name: 'TOKEN' } },
  };
  return { target, runtime: systemRuntime({ URL: url, TOKEN: token }) };
}

test('the round trip names what a protected server lacks, and its advice works', { skip }, async (t) => {
  const { url, admin } = await startNtfy(t, (folder) => ({
    'auth-file': join(folder, 'users.db'),
    'auth-default-access': 'deny-all',
  }));
  admin('user', 'add', 'warden');
  const [token] = /tk_\w+/.exec(admin('token', 'add', 'warden')) ?? [];
  const { target, runtime } = targetAt(`${url}/alerts`, token);
  const roundTrip = () => testReplyPath(target, runtime, signal);
  await assert.rejects(roundTrip, /ntfy access everyone 'pw-reply-\*' write-only/);
  admin('access', 'everyone', 'pw-reply-*', 'write-only');
  await assert.rejects(roundTrip, /ntfy access USER 'pw-reply-\*' read-write/);
  admin('access', 'warden', 'pw-reply-*', 'read-write');
  await roundTrip();
  admin('access', 'everyone', 'alerts', 'read-only');
  await assert.rejects(roundTrip, /anybody who guesses the topic/);
});

test('the round trip waits for a server that stores messages in batches', { skip }, async (t) => {
  const { url } = await startNtfy(t, (folder) => ({
    'cache-file': join(folder, 'cache.db'),
    'cache-batch-size': 25,
    'cache-batch-timeout': '1s',
  }));
  const { target, runtime } = targetAt(`${url}/${'0123456789abcdef'.repeat(2)}`);
  await assert.doesNotReject(testReplyPath(target, runtime, signal));
});

test('the stream delivers earlier and later replies, and ends on a signal', { skip }, async (t) => {
  const { url } = await startNtfy(t);
  const { target, runtime } = targetAt(`${url}/${NTFY_TOPIC}`);
  const topic = { url: `${url}/pw-reply-stream`, after: null };
  const post = (body: string) => callNtfy(target, { url: topic.url, body }, runtime, signal);
  const heard: string[] = [];
  const stop = new AbortController();
  await post('earlier');
  const endless = awaitReply(target, { ...topic, isWanted: () => false }, runtime, stop.signal);
  const second = awaitReply(
    target,
    { ...topic, isWanted: (text) => heard.push(text) === 2 },
    runtime,
    signal,
  );
  await until('the stream is open', async () => heard.length > 0);
  await post('later');
  assert.deepEqual([await second, heard], ['later', ['earlier', 'later']]);
  stop.abort(new Error('stopped'));
  await assert.rejects(endless, /stopped/);
});

test('a flooded reply topic is read in parts, and the rate limit is recognized', { skip }, async (t) => {
  const { url } = await startNtfy(t, () => ({
    'visitor-request-limit-burst': 90,
    'visitor-request-limit-replenish': '5m',
  }));
  const { target, runtime } = targetAt(`${url}/${NTFY_TOPIC}`);
  const topic = `${url}/pw-reply-flooded`;
  for (const body of [...Array<string>(80).fill('x'.repeat(4000)), 'the code'])
    assert.equal((await callNtfy(target, { url: topic, body }, runtime, signal)).status, 200);
  const poll = (after: string | null) => pollReplies(target, { url: topic, after }, runtime, signal);
  const first = await poll(null);
  assert.ok(first !== 'limited' && !first.texts.includes('the code'));
  const rest = await poll(first.last);
  assert.ok(rest !== 'limited');
  assert.deepEqual([first.texts.length + rest.texts.length, rest.texts.at(-1)], [81, 'the code']);
  await until('the server limits the rate', async () => (await poll(rest.last)) === 'limited');
});
