/**
 * The manual's promises, on the inventory that `init` writes: no plugs, and automatic failover off. Outages, boots, old
 * backups and backup jobs are covered by faults/random/default-setup.
 */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Home } from '../../faults/random/default-setup/home.ts';
import type { Setup } from '../../faults/random/default-setup/setups.ts';

type Step = string | ((inventoryFile: string) => void);

async function homeFor(t: TestContext, topology: Setup['topology'] = 'three-nodes'): Promise<Home> {
  const home = new Home({ topology, alerts: 'email', job: 'all guests', isLarge: false });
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
    /web.*requires action/,
  ],
  'a failed guest whose own instance does not run': [
    ['break web', 'as pve2', 'cron 17', 'expect copies web 1'],
    /web.*ProxWarden on pve1/s,
    'mutual',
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
