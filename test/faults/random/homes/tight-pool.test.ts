/** The backups of the first copies share a thin pool or a ZFS pool with the restores that follow them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Home } from './home.ts';
import type { Guest, Layout } from './layout.ts';

const POOL = 1710;
const guest = (vmid: number, used: number): Guest => ({
  vmid,
  name: `ct${vmid}`,
  kind: 'ct',
  node: 'pve1',
  disk: used + 10,
  used,
  memory: 1,
});
const LAYOUT: Layout = {
  nodes: ['pve1', 'pve2'].map((name) => ({ name, gb: 2000, system: 93.9, pool: POOL, memory: 32 })),
  isZfs: false,
  guests: [guest(101, 80), guest(102, 10), guest(103, 10), guest(104, 10)],
  backupsOn: 'local',
  jobKeeps: null,
  givesUpJob: false,
  added: guest(105, 1),
  grown: guest(104, 10),
  failing: 'pve1',
};

const TWO = [guest(101, 100), guest(102, 30)];
const VMS = LAYOUT.guests.map((each): Guest => ({ ...each, kind: 'vm' }));

for (const [isZfs, free, guests, hasBackup] of [
  [false, 120, LAYOUT.guests, false],
  [false, 170, TWO, true],
  [true, 120, LAYOUT.guests, false],
  [true, 190, TWO, true],
  [true, 120, VMS, false],
  [true, 190, VMS, true],
] as const)
  test(`with ${free} GiB free on ${isZfs ? 'ZFS' : 'LVM-thin'}, all ${guests === VMS ? 'VMs' : 'containers'} recover, and the first copy has ${hasBackup ? 'a' : 'no'} backup`, async (t) => {
    const home = await Home.build(t, { ...LAYOUT, isZfs, guests });
    await home.init();
    await home.night();
    home.fillPool('pve2', 1 - free / POOL);
    await home.steps('kill pve1');
    for (let minute = 0; minute < 4; minute += 1) await home.poll();
    const { text } = await home.type('failover --node pve1');
    for (const { name } of guests) assert.equal(home.running(name)?.node, 'pve2', name);
    assert.equal(
      home.archivesOf('ct102').some(({ vmid }) => vmid !== 102),
      hasBackup,
      text,
    );
    assert.equal(
      /whose reserve includes [^)]+ for queued restores/.test(text.replaceAll(/\s+/g, ' ')),
      !hasBackup,
    );
  });

test('on ZFS, a backup that has yet to write its archive counts against the next one', async (t) => {
  const home = await Home.build(t, { ...LAYOUT, isZfs: true, guests: [...TWO, guest(103, 31)] });
  await home.init();
  await home.night();
  home.fillPool('pve2', 1 - 232 / POOL);
  home.stage.lab.storages.backupFaults.set(1_000_102, { writing: (worker) => worker.sleep(60_000) });
  await home.steps('kill pve1');
  for (let minute = 0; minute < 4; minute += 1) await home.poll();
  const { text } = await home.type('failover --node pve1');
  const refused = text
    .replaceAll(/\s+/g, ' ')
    .matchAll(/(ct\d+): back up copy: warning: [^;]* for queued restores/g);
  assert.deepEqual(
    [...refused].map(([, name]) => name),
    ['ct103'],
    text,
  );
});

for (const [free, isRefused] of [
  [135, true],
  [190, false],
] as const)
  test(`with ${free} GiB free on ZFS, a VM whose archives are unread is ${isRefused ? 'not ' : ''}backed up beside the restores`, async (t) => {
    const home = await Home.build(t, { ...LAYOUT, isZfs: true, guests: VMS });
    await home.init();
    await home.night();
    home.fillPool('pve2', 1 - free / POOL);
    await home.steps('kill pve1');
    for (let minute = 0; minute < 4; minute += 1) await home.poll();
    await home.steps(
      String.raw`after /POST .*1000102.status.start/: always /GET .*content\W+content=backup/ answers 500 timeout`,
      'after /POST .*1000102.status.start/: in 4s: no faults',
    );
    const { text } = await home.type('failover --node pve1');
    for (const { name } of VMS) assert.equal(home.running(name)?.node, 'pve2', text);
    assert.equal(
      /ct102: back up copy: warning: [^;]* queued restores/.test(text.replaceAll(/\s+/g, ' ')),
      isRefused,
      text,
    );
  });
