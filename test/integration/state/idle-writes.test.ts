/** A lasting condition is no news, so it needs one full poll a minute, which does not sync the disk. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { basename } from 'node:path';
import { test, type TestContext } from 'node:test';
import { openState } from '../../../lib/state/store.ts';
import { playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const CRON = 'cron 2 --for 55s --quiet';
/** With this threshold, each poll prepares a failover of a stopped guest, and so reads more than usual. */
const ENTRY = "interval: 10s, failureThreshold: 1, checks: [http: 'http://10.0.0.101/']";
/** These endpoints have neither the names nor the addresses of their nodes. */
const ALIASES = {
  api: "{ endpoints: ['https://a.example:8006', 'https://b.example:8006', 'https://c.example:8006'], token: env:PROXWARDEN_TOKEN }",
  world: { names: { 'a.example': '10.0.0.11', 'b.example': '10.0.0.12', 'c.example': '10.0.0.13' } },
};

/** The steps, followed by a check of the files that they have synced. */
function syncing(t: TestContext, steps: StoryStep[], check: (files: string[]) => void): StoryStep[] {
  const files: string[] = [];
  const { fsyncSync } = fs;
  const begin = (): void => {
    t.mock.method(fs, 'fsyncSync', (handle: number) => {
      files.push(basename(fs.readlinkSync(`/proc/self/fd/${handle}`)));
      fsyncSync(handle);
    });
    syncBuiltinESMExports();
  };
  const end = (): void => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    check(files);
  };
  return [begin, ...steps, end];
}

for (const [what, ...steps] of [
  ['a guest that its owner has stopped', 'stop 101 by hand'],
  ['a node without guests that is off', 'shutdown pve3'],
  ['a node with a stopped guest that is off', 'stop 101 by hand', 'cron 2', 'shutdown pve1'],
] as const)
  test(`${what} is synced when it begins, and not while it lasts`, (t) =>
    playHome({ entry: ENTRY, ...ALIASES }, [
      'cron 2',
      ...syncing(t, [...steps, 'cron 2'], (files) => assert.match(files.join(), /state\.json/)),
      'cron 6',
      CRON,
      ...syncing(t, [CRON], (files) => assert.deepEqual(files, [])),
      (stage) => {
        const [before = 0, last = 0] =
          openState(stage.stateOf(stage.who), stage).read().recentRuns?.slice(-2) ?? [];
        assert.ok(Math.abs(last - before) > 45_000, 'there is more than one full poll a minute');
      },
    ]));
