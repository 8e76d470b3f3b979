/** Tests the `notify` command, and a run that sends notifications. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { openInside } from '../support/e2e/in-process.ts';
import { assertRefused, told } from '../support/e2e/stage.ts';
import { listen } from '../support/observe/probe-helpers.ts';

async function listener(t: TestContext) {
  const heard: string[] = [];
  let status = 200;
  const server = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (text: string) => (body += text));
    request.on('end', () => {
      heard.push(`${request.url} ${body}`);
      response.writeHead(status).end();
    });
  });
  const port = await listen(t, server);
  return { heard, url: `http://127.0.0.1:${port}`, answer: (code: number) => void (status = code) };
}

test('notify test and notify status report deliveries, and a run sends alerts and a heartbeat', async (t) => {
  const { heard, url, answer } = await listener(t);
  const stage = await openInside(t, { speed: 20 });
  assertRefused(
    await stage.run('notify', 'test'),
    2,
    /the inventory has no notification targets\n {2}→ add notify/,
  );
  writeFileSync(
    join(stage.dir, 'notify.yaml'),
    `notify:\n  to:\n    - { webhook: { url: "${url}/hook", body: "{{title}}" }, name: phone }\nheartbeat: { url: "${url}/beat" }\n`,
  );
  assertRefused(
    await stage.run('notify', 'test', 'fax'),
    2,
    /unknown notification target fax \(notify\.to has phone\)/,
  );
  const good = await stage.run('notify', 'test');
  assert.deepEqual(
    [good.code, good.stdout, heard.splice(0)],
    [0, 'phone: test notification sent\n', ['/hook Test notification from ProxWarden']],
  );
  assert.deepEqual((await stage.run('notify', 'status')).stdout, 'no notifications are queued\n');

  const quiet = await stage.run('check-and-failover');
  assert.equal(quiet.code, 0, told(quiet));
  assert.deepEqual(heard.splice(0), ['/beat 4 of 4 guests healthy']);

  answer(503);
  // A failure count changes at most once per half interval.
  await sleep(600);
  stage.lab.breakService('wiki');
  const down = await stage.run('check-and-failover');
  assert.match(down.stderr, /warning: cannot notify phone \(webhook\): HTTP 503\n/);
  const waits = await stage.run('notify', 'status');
  assert.deepEqual(
    [
      waits.code,
      /phone +.*(?:ago|now) +1 +wiki is down +cannot notify phone \(webhook\): HTTP 503/.test(waits.stdout),
    ],
    [1, true],
    told(waits),
  );
  answer(200);
  heard.splice(0);
  const bad = await stage.run('notify', 'test', '--json');
  assert.deepEqual(JSON.parse(bad.stdout), [{ target: 'phone', failure: null }]);
  const dry = await stage.run('check-and-failover', '--dry-run');
  assert.equal(dry.code, 3, told(dry));
  assert.deepEqual(heard, ['/hook Test notification from ProxWarden'], 'a dry run must not notify');
});
