/** A watchdog proves nothing until a full poll has seen it armed, so quick polls must not delay that by a minute. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const INIT = 'run init --watchdog --accept-resets --has-boot-hold';
const SERVICE = ['run check-and-failover --for 55s --every 10s &', 'wait 2s'];
const armed =
  (count: number): StoryStep =>
  (stage) =>
    assert.equal(Object.values(stage.state().watchdogs).filter(({ armedAt }) => armedAt > 0).length, count);

for (const [event, steps] of Object.entries({
  'the setup': [...SERVICE, armed(0), INIT],
  '`fence arm`': [INIT, 'run fence disarm', ...SERVICE, armed(0), 'run fence arm'],
  'an LRM restart': [INIT, 'restart the LRM of pve1', 'wait 20s', ...SERVICE, armed(2)],
}))
  test(`the running service records the armed watchdogs after ${event}`, () =>
    playHome({ kind: 'qemu' }, ['cron 3', ...steps, 'join', armed(3)]));

test('`fence arm` does not wait for a node that has lost its sentinel, and names the repair', () =>
  playHome({ kind: 'qemu' }, [
    INIT,
    'run fence disarm',
    'kill pve3',
    (stage) => stage.lab.removeConfigs('pve3'),
    'revive pve3',
    'wait 1m',
    'run fence arm',
    'expect exit 0',
    'expect said /except on pve3.*`proxwarden init --watchdog/',
  ]));
