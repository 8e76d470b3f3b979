/**
 * The manual's promises, on the inventory that `init` writes: no plugs, and automatic failover off. Outages, boots, old
 * backups and backup jobs are covered by faults/random/default-setup.
 */

import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { syncClone } from '../../../lib/features/sync/act/sync.ts';
import { readService } from '../../../lib/features/sync/observe/service.ts';
import { openGit } from '../../../lib/features/sync/system/git.ts';
import { Home } from '../../faults/random/default-setup/home.ts';
import type { Setup } from '../../faults/random/default-setup/setups.ts';
import { publish } from '../sync/repository.ts';

type Step = string | ((inventoryFile: string) => void);

async function homeFor(
  t: TestContext,
  topology: Setup['topology'] = 'three-nodes',
  job: Setup['job'] = 'all guests',
): Promise<Home> {
  const home = new Home({ topology, alerts: 'email', job, isLarge: false });
  t.after(() => {
    for (const runner of home.stage.machines.alive.values()) runner.die();
    home.stage.close();
  });
  await home.init();
  return home;
}

function edit(pattern: RegExp, text: string): Step {
  return (file) => writeFileSync(file, readFileSync(file, 'utf8').replace(pattern, text));
}

const FAILED_OVER = [
  'kill pve2',
  'cron 3',
  'run failover --node pve2 --confirm-off pve2',
  'revive pve2',
  'wait 1m',
  'cron 2',
];
const SHORT_OUTAGE = ['kill pve2', 'cron 2', 'revive pve2', 'cron 3'];

/** For each event: its steps, the promised notification, and the topology if it is not three nodes. */
const NOTIFIED: Readonly<Record<string, readonly [readonly Step[], RegExp, Setup['topology']?]>> = {
  'a guest that was stopped a day ago': [
    ['stop 101 by hand', 'cron 2', 'wait 24h', 'cron', 'expect nothing runs of web'],
    /web was stopped manually/,
  ],
  'three short outages': [[...SHORT_OUTAGE, ...SHORT_OUTAGE, ...SHORT_OUTAGE], /db is failing repeatedly/],
  'the first week': [['wait 24h', 'cron', 'wait 168h', 'cron'], /monitored your guests for a week/],
  'a pause without an end': [['run pause', 'cron', 'wait 10m', 'cron'], /proxwarden unpause/],
  'a maintenance of over a day': [
    ['run maintenance web --for 3d', 'cron', 'wait 25h', 'cron'],
    /web is in maintenance$/m,
  ],
  'an invalid inventory': [[edit(/checks:/, 'cheks:'), 'cron'], /inventory is invalid.*home\.yaml:\d+/s],
  'a withdrawn inventory': [[(file) => rmSync(file), 'cron'], /inventory is missing/],
  'a pool that is almost full': [
    ['a pool may run full', 'fill local-lvm on pve2', 'cron 2'],
    /is almost full/,
  ],
  'a missing QDevice': [['qdevice gone', 'wait 24h', 'cron'], /QDevice/, 'qdevice'],
  'a failed test restore': [
    ['pve1 reads archives wrongly', 'run drill db --on pve1', 'expect exit 1', 'wait 24h', 'cron'],
    /test restore/,
  ],
  'a standby that was started': [
    [
      edit(/^ +vmid: 101.*\n/m, '$&    standby: { node: pve2 }\n'),
      'run standby refresh web',
      'start 999100101 by hand',
      'wait 10m',
      'cron 2',
      'wait 24h',
      'cron 2',
      'expect vmid 999100101 on pve2',
    ],
    /999100101/,
  ],
  'a replaced network card': [
    [
      'api PUT /nodes/pve1/lxc/101/config net0=name=eth0,bridge=vmbr0,hwaddr=BC:24:11:0F:0F:0F,ip=10.0.0.101/16',
      'wait 1h',
      'cron 2',
    ],
    /proxwarden adopt web 101/,
  ],
  'an old copy beside the current one, which is stopped': [
    [...FAILED_OVER, 'two copies may run', 'start 102 by hand', 'cron 2', 'expect two copies for 1s to 75s'],
    /split-brain/,
  ],
  'an old copy in place of the current one, which keeps running': [
    [...FAILED_OVER, 'stop 1000102 by hand', 'start 102 by hand', 'cron 2', 'expect running db on pve2'],
    /proxwarden adopt db 102/,
  ],
  'an old copy of a guest that is only observed': [
    [
      ...FAILED_OVER,
      edit(/^ +vmid: 102.*\n/m, '$&    mode: observe\n'),
      'two copies may run',
      'start 102 by hand',
      'cron 2',
    ],
    /CT 102 on pve2 is an old copy .* is running/,
  ],
  'a check that has never passed': [
    [edit(/10\.0\.0\.101/g, '10.0.0.201'), 'cron 4', 'expect running web on pve1'],
    /a check of web has never passed\n→ Correct its check/,
  ],
  'a failed guest whose own instance does not run': [
    ['break web', 'as pve2', 'cron 17', 'expect copies web 1'],
    /web.*ProxWarden on pve1/s,
    'mutual',
  ],
  'a backup lock that only root can remove': [
    ['api POST /nodes/pve1/vzdump vmid=103 storage=nas mode=snapshot', 'kill the vzdump of 103', 'cron'],
    /qm unlock 103/,
  ],
  'votes that only root can lower': [['kill pve2', 'cron 4'], /pvecm expected 1/, 'two-nodes'],
  'a restored copy that lacks the proof for its start': [
    [
      'kill pve2',
      'cron 4',
      'after /POST .nodes.pve..lxc /: always /GET .cluster.ha/ answers 500 got timeout',
      'run failover --node pve2 --confirm-off pve2',
      'expect said /the start has been waiting/',
      'cron 3 --detach',
      'join',
      'expect nothing runs of db',
      'expect 1 mails of /has been waiting/',
    ],
    /the start has been waiting/,
  ],
  'an unknown earlier onboot': [
    [
      edit(/^ +vmid: 101.*\n/m, '$&    failover: { autostart: proxwarden }\n'),
      'cron',
      'wipe state',
      'cron',
      edit(/^.*\{ autostart: proxwarden \}\n/m, ''),
      'cron 2',
    ],
    /pct set 101 --onboot 1/,
  ],
  'a disconnected node, whose guest is not started elsewhere': [
    ['cut pve2', 'cron 4', 'wait 1h', 'cron', 'expect copies db 1'],
    /pve2 is down/,
  ],
};

for (const [event, [steps, promised, topology]] of Object.entries(NOTIFIED))
  test(`the default setup notifies of ${event}`, async (t) => {
    const home = await homeFor(t, topology);
    const { stage } = home;
    for (const step of steps)
      if (typeof step === 'string') await home.step(step);
      else step(join(stage.folder, 'inventory', 'home.yaml'));
    assert.match(stage.mails.map(({ subject, text }) => `${subject}\n${text}`).join('\n'), promised);
  });

test('the guests of a mutual pair return to a node that has lost its guests and its state', async (t) => {
  const home = await homeFor(t, 'mutual');
  await home.step('kill pve1');
  await home.minutes(3);
  await home.step('as pve2', 'run failover --node pve1 --confirm-off pve1', 'expect exit 0');
  await home.step(
    'revive pve1',
    'wait 1m',
    'destroy 101 by hand',
    'destroy 103 by hand',
    'as pve1',
    'wipe state',
  );
  await home.minutes(2);
  await home.step('as pve2', 'run failback --node pve1 --yes', 'expect exit 0');
  await home.step('expect vmid 101 on pve1', 'expect vmid 103 on pve1', 'reboot pve1');
  await home.minutes(4);
  await home.step('expect running web on pve1', 'expect running hass on pve1');
});

test('only the node with the copy asks for a change of its backup job, also after it has failed', async (t) => {
  const home = await homeFor(t, 'mutual', 'vmids');
  await home.step('kill pve1', 'as pve2', 'cron 3', 'run failover --node pve1 --confirm-off pve1', 'cron 2');
  await home.step('expect 1 mails of /pvesh set/', 'revive pve1', 'wait 1m', 'cron', 'as pve1', 'cron');
  await home.step('kill pve2', 'cron 4', 'expect mail /pve2 is down/', 'expect 1 mails of /pvesh set/');
});

test('the guests of a node that is off do not block the uninstall on the other node of a mutual pair', async (t) => {
  const home = await homeFor(t, 'mutual');
  const uninstall = 'run uninstall --cron --dir no-service --yes';
  await home.step('as pve1', uninstall, 'expect onboot 101@pve1 on', 'kill pve1', 'as pve2', uninstall);
  await home.step(
    'expect not said /on pve1. keeps onboot=0/',
    'expect said /web .*`proxwarden uninstall` on pve1/',
  );
});

test('the default setup notifies of a sync that no longer runs, if it was scheduled', async (t) => {
  const home = await homeFor(t);
  const { folder, clock } = home.stage;
  const dir = join(folder, 'inventory');
  publish(dir, folder, '');
  const [git, service] = [openGit(dir, process.env, t.signal), await readService(undefined, {})];
  const sync = (isScheduled: boolean) => syncClone({ git, dir, service, clock, dryRun: false, isScheduled });
  await sync(false);
  await home.step('wait 61m', 'cron', 'wait 5m', 'cron', 'expect no mail');
  await sync(true);
  // After a power cut, the first poll precedes the first sync.
  await home.step('wait 61m', 'cron', 'expect no mail');
  await sync(false);
  await home.step('cron', 'wait 61m', 'cron', 'wait 5m', 'cron 2');
  await home.step('expect mail /proxwarden install --sync/', 'expect subjects sync has stopped');
  await sync(true);
  await home.step('cron', 'expect subjects Resolved: .*sync');
});

test('the default setup repeats the daily check after a merge', async (t) => {
  const home = await homeFor(t);
  const { folder, clock } = home.stage;
  const dir = join(folder, 'inventory');
  const push = publish(dir, folder, '');
  await home.step('cron', 'wait 20m', 'cron');
  push({
    'home.yaml': readFileSync(join(dir, 'home.yaml'), 'utf8').replaceAll('storage: nas', 'storage: pbs'),
  });
  const git = openGit(dir, process.env, t.signal);
  await syncClone({ git, dir, service: await readService(undefined, {}), clock, dryRun: false });
  await home.step('cron 2', 'expect 1 mails of /would not survive a node failure/');
});
