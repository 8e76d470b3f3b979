/** Fixtures for the leak and loopback guards: they do forbidden things when the tests of those guards ask for it. */

import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { password } from '../../secrets.ts';

test('leaks a secret if LEAKY is set', (t) => {
  if (process.env['LEAKY'] !== undefined) t.diagnostic(`the password is ${password()}`);
});

test('connects to the host in REACHING if it is set', async () => {
  const host = process.env['REACHING'];
  if (host !== undefined) await once(connect(1, host), 'close').catch(() => undefined);
});
