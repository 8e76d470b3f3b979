/** Tests what cron and scripts depend on: a silent healthy run, and commands that are chained. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openInside } from '../support/e2e/in-process.ts';

test('--quiet prints nothing while all guests are healthy, even in a pause, and reports a failure', async (t) => {
  const stage = await openInside(t);
  const printed = async (...flags: string[]) => {
    const { code, stdout, stderr } = await stage.run('check-and-failover', ...flags);
    return { code, text: stdout + stderr };
  };
  assert.notEqual((await printed()).text, '');
  assert.deepEqual(await printed('--quiet'), { code: 0, text: '' });
  assert.match((await printed('--quiet', '--json')).text, /"containers"/);
  await stage.run('pause');
  assert.deepEqual(await printed('--quiet'), { code: 0, text: '' });
  stage.lab.breakService('web');
  const failing = await printed('--quiet');
  assert.notEqual(failing.code, 0);
  assert.match(failing.text, /web/);
});

test('resume ends a pause', async (t) => {
  const stage = await openInside(t);
  const isPaused = async () => !/"paused": null/.test((await stage.run('check', '--json')).stdout);
  await stage.run('pause');
  assert.equal(await isPaused(), true);
  assert.equal((await stage.run('resume')).code, 0);
  assert.equal(await isPaused(), false);
});

test('decide names check --count only while a failure is uncounted', async (t) => {
  const stage = await openInside(t);
  stage.lab.breakService('web');
  await stage.run('check');
  assert.match((await stage.run('decide')).stderr, /`proxwarden check --count`/);
  await stage.run('check', '--count');
  assert.doesNotMatch((await stage.run('decide')).stderr, /--count/);
});
