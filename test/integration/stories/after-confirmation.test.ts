/** After the owner's "yes", the failed node gets its timeouts once more, and only once. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome, type StoryStep } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

const THINKING_MS = 10_000;

/** Fails over pve1 with a slow answer. `check` gets the time from that answer to the restore; undefined: none began. */
function confirming(
  check: (ms: number | undefined) => void,
  beforeAnswer?: (stage: Stage) => void,
): StoryStep {
  return async (stage) => {
    const { program, clock, labs } = stage;
    const times: { answer?: number; restore?: number } = {};
    const serve = labs.serve.bind(labs);
    labs.serve = (...call) => {
      const [, { method, path }] = call;
      if (method === 'POST' && path.endsWith('/lxc')) times.restore ??= clock.now();
      return serve(...call);
    };
    const confirm = async (): Promise<boolean> => {
      await clock.sleep(THINKING_MS);
      beforeAnswer?.(stage);
      times.answer = clock.now();
      return true;
    };
    const ask = (): Promise<string> => assert.fail('only a confirmation is asked for');
    stage.program = (start) => program({ ...start, asker: () => ({ ask, secret: ask, confirm }) });
    await stage.command(['failover', '--node', 'pve1']);
    stage.program = program;
    const answeredAt = times.answer ?? assert.fail('nothing was asked');
    check(times.restore === undefined ? undefined : times.restore - answeredAt);
  };
}

test('the restore begins after one full timeout, and within five seconds of the answer', () =>
  playHome({}, [
    'cron 2',
    'kill pve1',
    'cron 4',
    confirming((ms = Infinity) => assert.ok(ms >= 3000 && ms <= 5000, `${ms} ms`)),
    'expect running web on pve2',
  ]));

test('a node that is reconnected just before the answer keeps its guest', () =>
  playHome({}, [
    'cron 2',
    'cut pve1',
    'cron 4',
    confirming(
      (ms) => assert.equal(ms, undefined),
      ({ lab }) => lab.mendNetwork('pve1'),
    ),
    'expect running web on pve1',
    'expect copies web 1',
  ]));
