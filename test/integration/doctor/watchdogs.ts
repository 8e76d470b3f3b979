/** Clusters with watchdog fencing. */

import { sentinelComment, sentinelName } from '../../../lib/model/cluster/sentinel.ts';
import { small, withShell, yaml, type Fault } from './inject.ts';

type Plant = Fault[1];

const withSentinel: Plant = (p) => {
  p.world = { ...p.world, vms: [{ vmid: 999_980_001, node: 'pve1', hostname: sentinelName('pve1') }] };
  p.meanwhile.push(async (lab) => {
    await lab.admin('POST', '/cluster/ha/resources', [
      'sid=vm:999980001',
      `comment=${sentinelComment('pve1')}`,
    ]);
  });
};

const withFence: Plant = (p) => yaml(p, /( {2}pve1:\n {4}fence:\n)/, '$1      - ha-watchdog\n');

export const WATCHDOGS: readonly Fault[] = [
  ['sentinel-unused', withSentinel, 'sentinel-in-job'],
  [
    'watchdog-resets',
    (p) => {
      small(p, { host: '10.0.0.9' });
      p.world = { ...p.world, version: '9.9.0' };
      for (const plant of [withSentinel, withFence, withShell]) plant(p);
    },
    'watchdog-unmeasured',
    'watchdog-hold',
    'version-unmeasured',
    'sentinel-in-job',
  ],
];
