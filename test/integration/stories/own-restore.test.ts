/** A node fails, and its owner restores the guest in Proxmox VE, whose dialog proposes the next free vmid. */

import assert from 'node:assert/strict';
import { story, type Notified, type Play } from '../../compare/directed.ts';

const ADOPT = 'proxwarden adopt web 102';

async function restoreAfterFailure(play: Play, { isVm = false, more = '' } = {}): Promise<() => Notified[]> {
  const { home, stage } = play;
  stage.rules.twoExpected = true;
  await home.step('kill pve1');
  await play.minutes(5);
  if (home.nodes.length === 2 && home.setup.topology !== 'mutual')
    await home.step('pvecm expected 1 on pve2');
  await play.minutes(1);
  const received = play.listen();
  const { volid } = stage.lab.storages.archives.at(-1) ?? assert.fail();
  const source = isVm ? `qemu archive=${volid}` : `lxc restore=1 ostemplate=${volid}`;
  await home.step(`api POST /nodes/pve2/${source} vmid=102 storage=local-lvm start=1${more}`);
  await play.minutes(6);
  return received;
}

const running = ({ stage }: Play): number[] => stage.labs.running().map(({ vmid }) => vmid);

for (const [what, layout, more] of [
  ['a container on three nodes', { setup: 'init', nodes: 3 }, ''],
  ['a VM under cron', { nodes: 3, isVm: true }, ''],
  ['a container on two nodes', { setup: 'init', nodes: 2 }, ''],
  ['a container with a new MAC address', { nodes: 3 }, ' unique=1'],
] as const)
  story(
    `the restore of ${what} is followed by adopt, which keeps the original stopped`,
    layout,
    async (play) => {
      const received = await restoreAfterFailure(play, { isVm: 'isVm' in layout, more });
      assert.equal(received().at(-1)?.commands[0], ADOPT);
      assert.deepEqual(
        received().filter(
          ({ title, text }) => /^Resolved|is split/.test(title) || text.startsWith('Nothing'),
        ),
        [],
      );
      assert.equal((await play.run('adopt web 102')).code, 0);
      await play.home.step('revive pve1');
      await play.minutes(6);
      assert.deepEqual([running(play), play.record?.current?.vmid], [[102], 102]);
    },
  );

story('if the original starts beside it, the step keeps the newer data first', { nodes: 3 }, async (play) => {
  await restoreAfterFailure(play);
  await play.minutes(20);
  const received = play.listen();
  await play.home.step('revive pve1');
  await play.minutes(8);
  const stopping = received().filter(({ text }) => /stop (CT )?102/i.test(text));
  assert.deepEqual(stopping[0]?.commands, ['pct shutdown 101', ADOPT, 'pct stop 102']);
  for (const { commands } of stopping) assert.ok(commands.includes(ADOPT));
  assert.deepEqual(
    received().filter(({ text }) => text.startsWith('Nothing')),
    [],
  );
  await play.home.step('stop 101 by hand');
  assert.equal((await play.run('adopt web 102')).code, 0);
  await play.minutes(3);
  assert.deepEqual([running(play), play.record?.current?.vmid], [[102], 102]);
});

story('a restore that starts beside a running guest is the one to stop', { nodes: 3 }, async (play) => {
  play.stage.rules.twoExpected = true;
  const received = play.listen();
  await play.run('restore web --vmid 102');
  await play.home.step('start 102 by hand');
  await play.minutes(4);
  assert.equal(received()[0]?.commands[0], 'pct stop 102');
  assert.ok(received().every(({ commands }) => !commands.includes('pct shutdown 101')));
});
