/** Tests what scripts rely on when they call the commands one by one. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { clusterOf, type Play } from './cluster.ts';

const THIRD = `  wiki: { vmid: 103, backup: { keep: 1 }, checks: [ping: 10.0.0.103] }`;
const READERS = [
  'check',
  'check web --count',
  'decide',
  'decide --explain',
  'drift',
  'history',
  'maintenance list',
  'notify status',
  'backup list',
];
/** These also run with --dry-run. */
const ACTIONS = [
  'backup',
  'backup prune',
  'backup protect db --volid BACKUP(102,1)',
  'backup unprotect db --volid BACKUP(102,1)',
  'restore web --to pve2 --vmid 901',
  'standby refresh',
  'standby drop db',
  'failover --node pve1',
  'failover web --planned',
  'failover web db --planned',
  'failback db',
];
const WITH_RETENTION = { backup: ', keep: 1' };

/** The document on stdout, or undefined if that is empty. Fails for anything else. */
async function documentOf(play: Play, command: string): Promise<unknown> {
  const { stage } = play;
  const { program } = stage;
  let stdout = '';
  stage.program = (run) =>
    program({ ...run, io: { ...run.io, out: (text) => void (stdout += `${text}\n`) } });
  await play(`run ${command} --json`);
  stage.program = program;
  if (stdout === '') return undefined;
  assert.doesNotThrow(() => JSON.parse(stdout), `${command}: ${stdout}`);
  return JSON.parse(stdout);
}

async function guestsIn(play: Play, command: string): Promise<string[]> {
  const rows = z.array(z.object({ container: z.string() })).parse(await documentOf(play, command));
  return [...new Set(rows.map(({ container }) => container))];
}

for (const hasQuorum of [true, false])
  test(`${hasQuorum ? 'with' : 'without'} quorum, --json prints one document, or nothing if the command fails`, async (t) => {
    const play = await clusterOf(t, 2, WITH_RETENTION);
    await play(...(hasQuorum ? [] : ['kill pve1', 3]), 'as pve2');
    for (const command of READERS) assert.notEqual(await documentOf(play, command), undefined, command);
    if (!hasQuorum) {
      await play(
        'run check web --count',
        'run decide web',
        'expect not said /0 of 3 failures|check --count/',
      );
      await play('run decide 101', 'expect exit 4');
    }
    for (const command of ACTIONS.flatMap((action) => [`${action} --dry-run`, action]))
      if ((await documentOf(play, command)) === undefined)
        assert.ok(!hasQuorum && play.stage.exit !== 0, play.stage.log.recent());
  });

test('a guest that fails does not keep a command from the others', async (t) => {
  const play = await clusterOf(t, 3, { ...WITH_RETENTION, more: THIRD });
  await play('as pve2');
  for (const command of ['backup list', 'backup prune', 'drill --dry-run']) {
    assert.deepEqual(await guestsIn(play, `${command} wiki db`), ['db'], command);
    await play('expect said /failed for wiki/', 'expect exit 1');
  }
  await play('kill pve1', 'wait 30s');
  for (const command of ['backup --dry-run', 'backup']) {
    assert.deepEqual(await guestsIn(play, `${command} web db`), ['db'], command);
    await play('expect said /failed for web/', 'expect exit 1');
  }
});

const STOPPED = ['as pve2', 'stop 101 by hand', 'api PUT /nodes/pve1/lxc/101/config onboot=0'];
const RESTORE = 'run restore web --start --to pve2';
const STARTED = 'after /POST .nodes.pve2.lxc.*start/';
const ENDINGS: Readonly<Record<string, (play: Play) => Promise<void>>> = {
  'is killed': (play) => play(`${STARTED}: runner dies`, RESTORE, 'expect exit killed'),
  'fails its checks': (play) => play('at 10.0.0.101:80 nothing', RESTORE, 'expect exit 1'),
  'is interrupted': async (play) => {
    await play('at 10.0.0.101:80 nothing', `${RESTORE} &`, 'wait 60s');
    play.stage.interrupt();
    await play('join', 'expect said /is now the current copy/');
  },
};
for (const [ending, restore] of Object.entries(ENDINGS))
  test(`a copy gets its onboot although \`restore --start\` ${ending}`, async (t) => {
    const play = await clusterOf(t, 2);
    await play(...STOPPED);
    await restore(play);
    await play(
      'at 10.0.0.101:80 lab',
      3,
      'expect running web on pve2',
      'expect onboot 1000101 on',
      'expect onboot 101 off',
    );
  });

test('a restore that is killed before its copy takes over leaves the original in charge', async (t) => {
  const play = await clusterOf(t, 2);
  await play(
    ...STOPPED,
    'before /PUT .nodes.pve2.lxc.1000101.config/: runner dies',
    '1 times /PUT .nodes.pve2.lxc.1000101.config/ answers nothing',
    RESTORE,
    'expect exit killed',
  );
  await play('run failover web --resume OP --dry-run', 'expect exit 3', 'no faults', 2);
  await play(
    'start 101 by hand',
    2,
    'expect running web on pve1',
    'expect onboot 101 off',
    'expect health web healthy',
  );
});
