import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { playHome } from '../../support/harness/one-guest.ts';

test('a backup that stays protected for a removed guest is released after that guest returns', () => {
  let inventory = '';
  const db = { vmid: 102, name: 'db', node: 'pve2', serves: ['http 10.0.0.102:80'] };
  const more = "  db: { vmid: 102, nodes: [pve3], checks: [http: 'http://10.0.0.102/'] }";
  return playHome({ world: { containers: [db] }, more }, [
    'cron 2',
    'break web',
    'cron 3',
    'expect 1 backups kept',
    (stage) => {
      inventory = readFileSync(join(stage.folder, 'inventory', 'home.yaml'), 'utf8');
      stage.inventory(inventory.replace(/^ {2}web: .*\n/m, ''));
    },
    'fix web',
    'wait 192h',
    'cron 2',
    (stage) => {
      const { containers, keptOfRemoved } = stage.state();
      assert.deepEqual([Object.keys(containers), keptOfRemoved?.['web']?.length], [['db'], 1]);
      stage.inventory(inventory);
    },
    'cron 2',
    'run ack web',
    'cron',
    'expect 0 backups kept',
    'expect 0 protected backups',
    (stage) => assert.deepEqual(stage.state().keptOfRemoved, {}),
  ]);
});
