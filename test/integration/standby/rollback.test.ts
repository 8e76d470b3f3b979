/** The rollback of a standby's failover removes its autostart block, unless another host's copy may rely on it. */

import { test } from 'node:test';
import { playHome } from '../../support/harness/one-guest.ts';

const HOME = {
  world: { drills: true, throughputMiB: 1 },
  failover: 'auto: true, proof: offline-accepted',
  entry: "standby: { node: pve3 }, checks: [http: 'http://10.0.0.101/']",
};
const PROMOTION = '/PUT .nodes.pve3.lxc.999100101.config/';
const RESTORE = 'api POST /nodes/pve2/lxc vmid=1000101 restore=1 storage=local ostemplate=BACKUP(101,1)';

for (const hasRival of [true, false])
  test(`the autostart block is ${hasRival ? "kept for another host's restore" : 'removed'}`, () =>
    playHome(HOME, [
      'cron',
      'cron',
      'kill pve1',
      'cron 2',
      `before ${PROMOTION}: revive pve1`,
      ...(hasRival ? [`before ${PROMOTION}: ${RESTORE}`] : []),
      `1 times ${PROMOTION} waits 9s`,
      'cron',
      `expect ${hasRival ? 'said' : 'not said'} /block is kept because another ProxWarden host is creating a copy/`,
      `expect ${hasRival ? 0 : 1} calls of /DELETE .cluster.ha.resources/`,
    ]));
