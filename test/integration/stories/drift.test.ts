/** Tests `drift --originals`, the gate for tools that know a guest by its vmid. */

import { test } from 'node:test';
import { playHome } from '../../support/harness/one-guest.ts';

const gate = (code: number): string[] => ['run check', 'run drift --originals', `expect exit ${code}`];

test('the gate is closed during a move', () =>
  playHome({}, [
    ...gate(0),
    'after /POST .*vzdump/: runner dies',
    'run failover web --planned',
    ...gate(3),
    'run drift',
    'expect exit 75',
  ]));

test('the gate is closed from the failure of the node until the guest has its own vmid again', () =>
  playHome({ more: 'nodes: { pve1: { fence: [manual] } }' }, [
    'cron',
    'kill pve1',
    'cron 4',
    ...gate(3),
    'run failover --node pve1 --confirm-off pve1',
    'revive pve1',
    'cron 10',
    'run failback web --keep-original',
    'expect running web on pve1',
    ...gate(3),
    'run failback web --original-vmid',
    'run drift --originals',
    'expect exit 5',
    ...gate(0),
  ]));
