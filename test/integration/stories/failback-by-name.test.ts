import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome } from '../../support/harness/one-guest.ts';

const HOME = {
  world: { containers: [{ vmid: 102, name: 'db', node: 'pve1', serves: ['tcp 10.0.0.102:5432'] }] },
  more: "  db: { vmid: 102, nodes: [pve2], checks: [tcp: '10.0.0.102:5432'] }\nlimits: { failoversPerRun: 1 }",
};

test('a slow plan for one guest does not cost the next one its vmid', () =>
  playHome(HOME, [
    'run failover web --planned',
    'run failover db --planned',
    '1 times /GET .cluster.replication/ waits 11s',
    'run failback web db --yes',
    'expect exit 0',
    'cron',
    (stage) =>
      assert.deepEqual(
        ['web', 'db'].map((name) => stage.state().containers[name]?.current?.vmid),
        [101, 102],
      ),
  ]));

test('a failback that names more guests than limits.failoversPerRun moves all of them', () =>
  playHome(HOME, [
    'run failover web --planned',
    'run failover db --planned',
    'expect running db on pve2',
    'run failback web db --yes',
    'expect exit 0',
    'expect running web on pve1',
    'expect running db on pve1',
  ]));
