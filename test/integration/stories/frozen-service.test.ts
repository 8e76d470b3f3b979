/** Invariant 25, from `init` to the move: a frozen server is noticed, although its kernel accepts connections. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { openOperations } from '../../../lib/state/operations.ts';
import { DAY_MS } from '../../../lib/util/units.ts';
import { password } from '../../secrets.ts';
import { playSteps, type StoryStep } from '../../support/harness/one-guest.ts';
import { Stage } from '../../support/harness/stage.ts';
import { WorldFile } from '../../support/harness/world.ts';

const WORLD = WorldFile.parse({
  rootLogin: true,
  scheduler: 'quiet',
  outside: ['10.0.0.1:0'],
  containers: [{ vmid: 101, name: 'db', node: 'pve1', serves: ['tcp 10.0.0.101:5432'] }],
  jobs: [{ id: 'nightly', storage: 'nas' }],
  backups: [{ vmid: 101, age: '4h' }],
});

/** Freezes the service on its node, which a restart does not cure. `edit` changes what `init` has written. */
function playFreeze(edit: (inventory: string) => string, steps: readonly StoryStep[]): Promise<void> {
  const stage = new Stage(WORLD, { inventory: '' });
  stage.certificatesEnd = stage.clock.now() + 700 * DAY_MS;
  const path = (name: string): string => join(stage.folder, name);
  const file = path('inventory/home.yaml');
  rmSync(file);
  writeFileSync(path('password'), password('root'), { mode: 0o600 });
  const access = `--endpoint https://10.0.0.11:8006 --fingerprint ${Array(32).fill('AB').join(':')}`;
  return playSteps(stage, [
    `run init --json --yes ${access} --password-file ${path('password')} --token-file ${path('token')}`,
    'expect exit 0',
    () => writeFileSync(file, edit(readFileSync(file, 'utf8').replace('auto: false', 'auto: true'))),
    'at 10.0.0.101:5432 frozen',
    'cron 2',
    'expect health db healthy',
    'break db on pve1',
    'cron 12',
    ...steps,
  ]);
}

test('a frozen database is restarted, and then moved with its data', () =>
  playFreeze(
    (inventory) => inventory,
    [
      'expect running db on pve2',
      // The newest backup, which was made after the stop.
      'expect restored BACKUP(101,1)',
      'expect health db healthy',
      (stage) =>
        assert.deepEqual(
          openOperations(stage.stateOf(stage.who), { clock: stage.clock })
            .list()
            .operations.map(({ kind }) => kind),
          ['restart', 'failover'],
        ),
    ],
  ));

test('a check without reply is no stricter than the port', () =>
  playFreeze(
    (inventory) => inventory.replace('reply: true', 'reply: false'),
    ['expect health db healthy', 'expect 0 calls of /101.status/'],
  ));
