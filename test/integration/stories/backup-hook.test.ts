/** Tests moves from a node whose /etc/vzdump.conf has a hook script, or excludes logs. */

import { test } from 'node:test';
import { AUTOMATIC, KINDS, playHome, type Home } from '../../support/harness/one-guest.ts';

const SCRIPT = '/usr/local/bin/upload';
const SERVICE_FAILS = ['cron', 'break web on pve1', 'cron 12'];

function onNode(settings: object): Home {
  return { ...AUTOMATIC, world: { nodes: [{ name: 'pve1', ...settings }, 'pve2', 'pve3'] } };
}

for (const kind of KINDS)
  for (const failsIn of ['backup-end', 'job-end'])
    test(`a hook that fails in ${failsIn} leaves a complete archive, which the move uses (${kind})`, () =>
      playHome({ ...onNode({ hook: { script: SCRIPT, failsIn } }), kind }, [
        ...SERVICE_FAILS,
        'expect running web on pve2',
        'expect restored BACKUP(101,1)',
        'expect 2 archives of 101 on nas',
        'expect no data destroyed',
      ]));

test('a hook that fails before the archive is written prevents the move', () =>
  playHome(onNode({ hook: { script: SCRIPT, failsIn: 'backup-start' } }), [
    'cron',
    'run failover web --planned',
    'expect running web on pve1',
    'expect copies web 1',
  ]));

test('doctor and the plan of a move name the hook beforehand', async () => {
  const commands = ['cron', 'run failover web --planned --dry-run'];
  await playHome(onNode({ hook: { script: SCRIPT } }), [
    ...commands,
    'expect said /bin.upload/',
    'expect finding backup-hook',
  ]);
  await playHome(onNode({}), [...commands, 'expect not said /hook script/', 'expect no finding backup-hook']);
});

for (const [excludePath, isMoved] of [
  ['/var/log/journal', true],
  ['/var/log/?*', true],
  ['/var/logbook', false],
] as const)
  test(`the exclusion of ${excludePath} ${isMoved ? 'blocks no' : 'blocks the'} failover`, () =>
    playHome(onNode({ excludePath }), [
      'cron',
      'kill pve1',
      'cron 5',
      isMoved ? 'expect running web on pve2' : 'expect nothing runs of web',
    ]));

test('excluded data blocks the failover although logs are excluded too, and only the data is named', () =>
  playHome(onNode({ excludePath: '/var/log/journal,/srv/photos' }), [
    'cron',
    'kill pve1',
    'cron 5',
    'run failover web',
    'expect nothing runs of web',
    'expect said /srv.photos/',
    'expect not said /var.log/',
  ]));
