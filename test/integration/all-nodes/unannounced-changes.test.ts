/** What an owner does in Proxmox VE without running `init`, before or during an outage. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { LabUnreachable } from '../../../lib/lab/types.ts';
import type { Runtime } from '../../../lib/model/runtime.ts';
import { FingerprintError } from '../../../lib/util/errors.ts';
import { clusterOf, type Play } from './cluster.ts';

const WITHOUT_PVE1 = ['as pve2', 'run failover --node pve1 --confirm-off pve1'];
const TOOLS_MAC = 'BC:24:11:AA:00:68';

function changeRuntime({ stage }: Play, change: (runtime: Runtime) => Partial<Runtime>): void {
  const { program } = stage;
  stage.program = (start) => program({ ...start, runtime: { ...start.runtime, ...change(start.runtime) } });
}

test('the end of a hold leaves the autostart of an only copy that the owner has started', async (t) => {
  const play = await clusterOf(t, 2);
  const alone = (node: string) => ['wait 1m', `pvecm expected 1 on ${node}`, 1];
  await play('kill pve2', ...alone('pve1'), 'wait 5h', 'kill pve1', 'revive pve2', ...alone('pve2'));
  await play('revive pve1', 'cron on pve1, 3 times', 'join', 'join', 'start 101 by hand', 'wait 1m');
  await play('as pve1', 'run reconcile --end-hold', 'expect said /hold has ended/');
  await play('expect not said /onboot=0/', 'expect onboot 101 on', 'expect running web on pve1');
});

for (const isTrusted of [true, false])
  test(`the new address of the remaining node ${isTrusted ? 'is used' : 'needs its certificate'}`, async (t) => {
    const play = await clusterOf(t, 2);
    const { labs, folder } = play.stage;
    const [file, nodeAt] = [join(folder, 'inventory/home.yaml'), labs.nodeAt.bind(labs)];
    const pin = Array<string>(32).fill('AB').join(':');
    const text = readFileSync(file, 'utf8').replace('10.0.0.12', '10.0.0.22');
    writeFileSync(file, text.replace('  token:', `  tls: { fingerprint: '${pin}' }\n  token:`));
    labs.nodeAt = (host) => {
      if (host === '10.0.0.22') throw new LabUnreachable(host, 'no-route');
      return nodeAt(host);
    };
    const checks = new Set<string>();
    changeRuntime(play, (runtime) => ({
      dispatcher(url, tls) {
        if (!url.includes('10.0.0.12')) return runtime.dispatcher(url, tls);
        checks.add(tls.kind === 'fingerprint' ? tls.sha256.join() : tls.kind);
        return isTrusted
          ? runtime.dispatcher(url, tls)
          : Promise.reject(new FingerprintError('another certificate', { outcome: 'not-sent' }));
      },
    }));
    await play(1, 'kill pve1', 2, ...WITHOUT_PVE1);
    await play(isTrusted ? 'expect running web on pve2' : 'expect nothing runs of web');
    assert.deepEqual([...checks], [pin]);
  });

test('a node that is removed before its failover has failed, and still needs a confirmation', async (t) => {
  const play = await clusterOf(t, 3);
  await play('migrate 102 to pve1', 1, 'kill pve1', 'wait 20s', 'pvecm delnode pve1');
  play.stage.labs.reads.length = 0;
  await play(5);
  await play('expect 0 mails of /problem is probably/', 'expect 1 mails of /failover --node pve1/');
  await play(
    'expect no reads of /nodes.pve1/',
    'as pve2',
    'run status',
    'expect said /failover --node pve1/',
  );
  await play('run failover --node pve1 --yes', 'expect exit 4', 'expect nothing runs of web');
  await play(...WITHOUT_PVE1, 'expect exit 0', 'expect answers web', 'expect answers db');
});

/** web and db have failed with pve1. The config of tools on pve2 has the address of web, at which `mac` responds. */
async function withConflict(t: TestContext, size: number, mac: string | null): Promise<Play> {
  const play = await clusterOf(t, size);
  changeRuntime(play, () => ({
    route: (address) => Promise.resolve({ address, mac, nameServers: [], gateway: null }),
  }));
  const archive = play.stage.backup(102, 1);
  await play(
    `api POST /nodes/pve2/lxc vmid=104 ostemplate=${archive} restore=1 storage=local unique=1 hostname=tools`,
    'migrate 102 to pve1',
    'wait 5m',
    `api PUT /nodes/pve2/lxc/104/config net0=name=eth0,bridge=vmbr0,hwaddr=${TOOLS_MAC},ip=10.0.0.101/24`,
  );
  await play('start 104 by hand', 1, 'at 10.0.0.101:80 refused', 'kill pve1', 2, ...WITHOUT_PVE1);
  await play('expect said /CT 104 .tools. on pve2/', 'expect nothing runs of web');
  return play;
}

for (const size of [2, 3])
  test(`among ${size} nodes, an unrelated guest that responds blocks only the guest with its address`, async (t) => {
    const play = await withConflict(t, size, TOOLS_MAC);
    await play('expect answers db');
    await play('stop 104 by hand', 'at 10.0.0.101:80 lab', 'run failover web', 'expect answers web');
  });

test('a response from an unknown MAC address remains a sign of life', async (t) => {
  const play = await withConflict(t, 2, null);
  await play('expect said /another device may have/', 'expect 0 calls of /lower-votes/');
  await play('expect nothing runs of db', 'expect said /`pct stop 104` on pve2/');
  await play('stop 104 by hand', 'at 10.0.0.101:80 lab', ...WITHOUT_PVE1, 'expect answers web');
});
