/**
 * Cuts the power of the remaining node of two during its failover. CI plays the named moments and a sample of all
 * points, `SOAK=1` every point, and `ONLY=write:7,call:3:20` those.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as z from 'zod';
import { count } from '../../support/contract/count.ts';
import { ONLY, SOAK } from '../../support/switches.ts';
import type { Home } from '../random/default-setup/home.ts';
import {
  afterFailure,
  allPoints,
  bootAndRecover,
  cutPower,
  failOver,
  faultOf,
  orphans,
  playPoint,
} from './survivor.ts';

const SAMPLE_EVERY = 60;
const RESTORE = /^POST \/nodes\/pve2\/lxc .*restore=1/;
const START = /^POST \/nodes\/pve2\/lxc\/\d+\/status\/start/;
const ONBOOT = /^(PUT|POST) \/nodes\/pve2\/\w+\/1\d{6}\/config .*onboot=1/;

async function cutAfter(home: Home, pattern: RegExp, seconds: number): Promise<void> {
  home.stage.labs.traps.push({
    pattern,
    times: 1,
    when: 'after',
    spring: () => cutPower(home, seconds),
  });
  assert.equal((await failOver(home)).code, null);
}

const STORIES: Readonly<Record<string, (home: Home) => Promise<void>>> = {
  async 'in the middle of a restore, for three hours'(home) {
    await cutAfter(home, RESTORE, 20);
    await bootAndRecover(home, 3);
  },
  async 'before the checks pass, for three hours'(home) {
    await cutAfter(home, START, 40);
    await bootAndRecover(home, 3);
  },
  async 'after the checks have passed, before the copy has onboot'(home) {
    home.stage.labs.traps.push({ pattern: ONBOOT, times: 1, when: 'before', spring: () => cutPower(home) });
    assert.equal((await failOver(home)).code, null);
    await bootAndRecover(home);
  },
  async 'a journal that could not be synced is lost with the config of the copy'(home) {
    const { stage } = home;
    stage.labs.traps.push({
      pattern: /^POST .*restore=1|^POST .*archive=/,
      times: 1,
      when: 'after',
      spring: () => cutPower(home, 10),
    });
    const command = failOver(home);
    Object.assign(stage.lastRunner ?? {}, { syncDatabase: null });
    assert.equal((await command).output.match(/cannot sync/g)?.length, 1);
    await bootAndRecover(home);
    assert.notDeepEqual(orphans(home), []);
  },
  async 'a quorum without a new confirmation starts no copy'(home) {
    await cutAfter(home, START, 10);
    await home.step('revive pve2', 'wait 2m', 'pvecm expected 1 on pve2');
    await home.minutes(3);
    await home.step('expect running db on pve2', 'expect nothing runs of web');
  },
};

function playAt(point: string): Promise<string> {
  const [kind, number, seconds = '0'] = point.split(':');
  return playPoint({
    kind: z.enum(['write', 'call']).parse(kind),
    number: Number(number),
    afterSeconds: Number(seconds),
  });
}

describe('the survivor loses power', () => {
  for (const [name, story] of ONLY === undefined ? Object.entries(STORIES) : [])
    test(name, async () => {
      const home = await afterFailure();
      const fault = await faultOf(home, () => story(home));
      assert.ok(fault === '', fault);
    });

  test('at each write of the failover', async (t) => {
    const all =
      ONLY?.split(',') ??
      (await allPoints()).map(({ kind, number, afterSeconds }) => `${kind}:${number}:${afterSeconds}`);
    const isSample = ONLY === undefined && !SOAK;
    const points = all.filter((_, n) => !isSample || n % SAMPLE_EVERY === SAMPLE_EVERY / 2);
    for (const point of points)
      await t.test(`ONLY=${point}`, async () => {
        const fault = await playAt(point);
        assert.ok(fault === '', fault);
      });
    count(t, `${points.length} of ${all.length} power cuts of the remaining node`);
  });
});
