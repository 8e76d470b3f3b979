/** Invariant 30 after a move: what the guest has left on a node takes the space that its next recovery needs. */

import assert from 'node:assert/strict';
import { story, type Play } from '../../compare/directed.ts';
import { onNode } from '../../faults/random/default-setup/terminal.ts';

const TIGHT = { gigabytes: 20, room: 1 } as const;
const FAILBACK = 'proxwarden failback web --original-vmid';

/** No move overwrites an original that has one. */
const SNAPSHOT = 'snapshot kept of 101, 30h ago';

const hasOriginal = ({ stage }: Play): boolean =>
  stage.lab.storages.disks.some(({ vmid, node }) => vmid === 101 && node === 'pve1');

for (const layout of [{ setup: 'cron' }, { setup: 'init', isVm: true }] as const) {
  const name = layout.setup;
  story(`the warning after a move advises the failback (${name})`, { ...TIGHT, ...layout }, async (play) => {
    await play.minutes(25 * 60);
    const received = play.listen();
    await play.firstMove();
    await play.minutes(130);
    assert.deepEqual(
      received().flatMap(({ commands }) => commands.filter((line) => line.includes(' web'))),
      [FAILBACK],
    );
    await play.owner.insist(FAILBACK);
    assert.deepEqual([play.isUp, play.running?.vmid], [true, 101]);
  });

  story(
    `if the new node fails, the step deletes the original (${name})`,
    { ...TIGHT, ...layout },
    async (play) => {
      await play.firstMove();
      play.owner.forgetAlerts();
      await play.home.step('kill pve2');
      await play.minutes(5);
      await play.owner.recover();
      assert.deepEqual([play.isUp, play.running?.node, hasOriginal(play)], [true, 'pve1', false]);
      assert.deepEqual([...play.reader.faults], []);
    },
  );

  story(
    `if only the service fails there, the step is a failback that works (${name})`,
    { ...TIGHT, ...layout },
    async (play) => {
      await play.firstMove();
      await play.minutes(70);
      const received = play.listen();
      play.owner.forgetAlerts();
      play.breakService('pve2');
      await play.minutes(12);
      assert.deepEqual([...new Set(received().flatMap(({ commands }) => commands))], [FAILBACK]);
      await play.owner.recover();
      assert.deepEqual([play.isUp, play.running?.vmid, play.owner.commands], [true, 101, 1]);
    },
  );
}

story(
  'with space for another copy, an unhealthy guest is still not failed back',
  { gigabytes: 20 },
  async (play) => {
    await play.firstMove();
    play.breakService('pve2');
    await play.minutes(1);
    assert.equal((await play.run('failback web --original-vmid')).code, 4);
  },
);

for (const [what, config, first] of [
  ['protected', { protection: '1' }, 'pct set 101 --protection 0'],
  ['replicated', {}, 'pvesr delete 101-0 --force'],
] as const)
  story(`the step that deletes a ${what} original works`, { ...TIGHT, config }, async (play) => {
    await play.firstMove();
    if (what === 'replicated') Object.assign(play.stage.lab.spec, { replicated: [101] });
    play.owner.forgetAlerts();
    await play.home.step('kill pve2', 'wait 1m', 'pvecm expected 1 on pve1');
    await play.minutes(5);
    const { commands } = await play.run('failover --node pve2');
    assert.deepEqual(commands.slice(0, 2), [first, 'pct destroy 101']);
    for (const line of commands.slice(0, 2)) await onNode(play.stage, 'pve1', line);
    await play.minutes(1);
    await play.owner.insist('proxwarden failover --node pve2');
    assert.deepEqual([play.isUp, play.running?.node, hasOriginal(play)], [true, 'pve1', false]);
  });

story('the refusal of a failback advises no failback', TIGHT, async (play) => {
  await play.home.step(SNAPSHOT);
  await play.firstMove();
  const { code, output, commands } = await play.run('failback web --keep-original');
  assert.equal(code, 4);
  assert.match(output, /the original, CT 101/);
  assert.ok(!commands.includes('pct destroy 101'));
  assert.doesNotMatch(output, /saves the original's own data/);
});

async function failNewNode(play: Play): Promise<void> {
  await play.home.step('kill pve2', 'wait 3m', 'pvecm expected 1 on pve1');
  await play.minutes(4);
}

story('nothing deletes the original automatically', TIGHT, async (play) => {
  await play.firstMove();
  await failNewNode(play);
  await play.run('failover --node pve2 --confirm-off pve2 --yes');
  await play.run('cleanup web --now --yes');
  await play.minutes(15);
  assert.deepEqual([play.isUp, hasOriginal(play)], [false, true]);
});

story(
  'the step names each disk of the original that is in no backup',
  { ...TIGHT, isVm: true, config: { scsi1: 'local-lvm:vm-101-disk-1,backup=0,size=1G' } },
  async (play) => {
    play.edit(['guests', 'web', 'failover', 'acceptLoss'], ['scsi1']);
    await play.firstMove();
    await failNewNode(play);
    assert.match((await play.run('failover --node pve2')).output, /→ .*all data of scsi1.*`qm destroy 101`/);
  },
);

story('without a usable backup, no step deletes the original', TIGHT, async (play) => {
  await play.firstMove();
  await play.home.step('unmount nas');
  await failNewNode(play);
  const { code, commands } = await play.run('failover --node pve2');
  assert.deepEqual([code, commands.filter((line) => line.includes('destroy'))], [4, []]);
});

story('an old copy goes before the original', { gigabytes: 20, room: 2, nodes: 2 }, async (play) => {
  await play.home.step(SNAPSHOT);
  await play.firstMove();
  await play.run('failover web --planned --to pve1');
  await play.run('failover web --planned --to pve2');
  await play.minutes(3);
  await failNewNode(play);
  const { output, commands } = await play.run('failover --node pve2');
  assert.match(output, /pve1 has the old copy CT 2000101 and the original, CT 101/);
  assert.deepEqual(commands, ['pct destroy 2000101', 'proxwarden failover web']);
});

for (const isVm of [false, true])
  story(
    `what an interrupted restore has left is named (${isVm ? 'VM' : 'container'})`,
    { ...TIGHT, isVm },
    async (play) => {
      const node = isVm ? 'pve1' : 'pve2';
      await play.home.step(`after /POST .nodes.pve2.(lxc|qemu) vmid=1000101/: in 170s: kill ${node}`);
      play.later(22, `revive ${node}`);
      play.breakService('pve1');
      await play.minutes(50);
      assert.ok(!play.isUp);
      const { output } = await play.run('failover web');
      assert.match(output, /pve2 has \S*(CT )?\S*1000101\S* from an interrupted restore/);
      await play.owner.recover();
      assert.deepEqual([play.isUp, play.running?.node], [true, 'pve2']);
    },
  );
