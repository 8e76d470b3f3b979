/** Fixtures for the tests of the runner and its guards: they do forbidden things when those tests ask for it. */

import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { password } from '../../secrets.ts';
import { arm } from '../../support/harness/armed.ts';

test('leaks a secret if LEAKY is set', (t) => {
  if (process.env['LEAKY'] !== undefined) t.diagnostic(`the password is ${password()}`);
});

test('connects to the host in REACHING if it is set', async () => {
  const host = process.env['REACHING'];
  if (host !== undefined) await once(connect(1, host), 'close').catch(() => undefined);
});

if (process.env['LOADING'] !== undefined) {
  const fire = arm('a fault of a story that is played while loading');
  for (let turn = 0; turn < 100; turn += 1) await setImmediate();
  fire();
  if (process.env['LOADING'] === 'fails') throw new Error('the file cannot be loaded');
}
