/** `status` says what happens next to a failing guest, and that is what happens. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Unattended } from '../../faults/passing/home.ts';

for (const [layout, failure, step, call] of [
  ['the default restart', 'break web', 'restart', /status.shutdown/],
  ['the default restart', 'crash 101', 'start', /status.start/],
  ['a container', 'break web', 'failover', /^POST \S+vzdump/],
  ['the default restart', 'kill pve1', 'failover', /^POST \S+lxc /],
] as const)
  test(`status announces the ${step} after "${failure}"`, () =>
    new Unattended(layout).play(async (home) => {
      await home.step(failure, 'wait 20s');
      await home.minutes(1);
      await home.step('run status --json', `expect said /next: ${step} in about 1 min/`);
      await home.minutes(1);
      assert.equal(home.calls(call), 0);
      await home.minutes(1);
      assert.ok(home.calls(call) > 0);
    }));

test('status announces only an alert without automatic failover, and nothing during a pause', () =>
  new Unattended('a container', (text) => text.replace('auto: true', 'auto: false')).play(async (home) => {
    await home.step('break web');
    await home.minutes(1);
    await home.step('run status --json', 'expect said /next: alert in about 1 min/');
    await home.step('run pause', 'run status --json', 'expect not said /; next: /');
  }));

test('status announces no failover that the cooldown forbids', () =>
  new Unattended('a container').play(async (home) => {
    await home.step('run failover web --planned --yes');
    await home.minutes(6);
    await home.step('break web');
    await home.minutes(1);
    await home.step('run status --json', 'expect said /next: alert .*, because the last failover was/');
  }));

test('status advises to power a fenced node on only after its failovers', () =>
  new Unattended('a container').play(async (home) => {
    await home.step('after /POST .nodes.pve2.lxc /: runner dies', 'kill pve1');
    await home.minutes(5, () => home.hasLostData);
    await home.step('run status --json', 'expect said /wait until no failover runs, and power it on/');
    await home.minutes(3);
    await home.step('run status --json', 'expect said /; power it on/');
  }));
