/** A sample of random stories draws only some of the calls at which it can inject a fault. */

import { test } from 'node:test';
import { AUTOMATIC, playHome } from '../../support/harness/one-guest.ts';
import { CALLS } from './acts.ts';

test('each pattern that a random story can draw matches a call of an outage', () =>
  playHome(AUTOMATIC, [
    ...CALLS.map((call) => `1 times /${call}/ waits 1s`),
    'cron',
    'kill pve1',
    'cron 4',
    'revive pve1',
    'cron 2',
    'run failback web --original-vmid --yes',
    'run cleanup web --now --yes web',
    'expect copies web 1',
  ]));
