import { test } from 'node:test';
import { playHome } from './one-guest.ts';

test('a failback that names more guests than limits.failoversPerRun moves all of them', () =>
  playHome(
    {
      world: { containers: [{ vmid: 102, name: 'db', node: 'pve1', serves: ['tcp 10.0.0.102:5432'] }] },
      more: "  db: { vmid: 102, nodes: [pve2], checks: [tcp: '10.0.0.102:5432'] }\nlimits: { failoversPerRun: 1 }",
    },
    [
      'run failover web --planned',
      'run failover db --planned',
      'expect running db on pve2',
      'run failback web db --yes',
      'expect exit 0',
      'expect running web on pve1',
      'expect running db on pve1',
    ],
  ));
