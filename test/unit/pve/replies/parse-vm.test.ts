/** Tests real-world configs of virtual machines: every form that Proxmox VE's schema allows must be read. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArchivedConfig } from '../../../../lib/pve/replies/guest.ts';
import { configFacts, configFromReply, configFromText } from '../../../../lib/pve/replies/parse.ts';

function factsOf(config: Readonly<Record<string, unknown>>) {
  return configFacts(configFromReply({ ...config }), 'qemu');
}

test('the drive map after an archived config is not part of the notes', () => {
  const text = '#my notes\n#second line\nname: home\nscsi0: local:201/vm-201-disk-0.raw,size=8G\n';
  const map = '#qmdump#map:scsi0:drive-scsi0:local:raw:\n';
  assert.equal(parseArchivedConfig(`${text}${map}`, 'qemu').description, 'my notes\nsecond line');
  assert.equal(configFromText(map).values['description'], undefined);
});

test('the agent setting is read in every notation', () => {
  const has = (agent: string | number): boolean | undefined => factsOf({ agent }).config.vm?.agent;
  for (const agent of [
    1,
    '1',
    'enabled=1,fstrim_cloned_disks=1',
    'fstrim_cloned_disks=1,enabled=1',
    '1,type=isa',
  ])
    assert.equal(has(agent), true, String(agent));
  for (const agent of [0, '0', 'enabled=0,type=virtio', '0,fstrim_cloned_disks=1'])
    assert.equal(has(agent), false, String(agent));
});

test('memory, machine and processor are read with and without the names of their options', () => {
  const long = factsOf({
    memory: 'current=2048',
    machine: 'viommu=virtio,type=q35',
    cpu: 'flags=+aes,cputype=host',
  });
  const short = factsOf({ memory: 2048, machine: 'q35', cpu: 'host,flags=+aes' });
  for (const { memMax, config } of [long, short])
    assert.deepEqual([memMax, config.vm?.machine, config.vm?.cpu], [2048 * 1024 * 1024, 'q35', 'host']);
});

test('a VM requires no node architecture, because QEMU can emulate any', () => {
  assert.equal(factsOf({ arch: 'x86_64' }).config.arch, null);
});

test('distinguishes host devices from virtual ones', () => {
  const { devices } = factsOf({
    serial0: 'socket',
    serial1: '/dev/ttyS0',
    usb0: 'host=spice,usb3=1',
    usb1: 'mapping=stick',
    virtiofs0: 'photos',
    rng0: 'source=/dev/urandom',
  }).config;
  assert.deepEqual(
    devices.map(({ key }) => key),
    ['usb1', 'serial1', 'virtiofs0'],
  );
  for (const rng0 of ['/dev/hwrng', 'max_bytes=1024,source=/dev/hwrng'])
    assert.deepEqual(factsOf({ rng0 }).config.devices, [{ key: 'rng0', path: '/dev/hwrng' }]);
});

test('reads a card without a MAC address, several cards, a linked clone, snapshots and a saved state', () => {
  const facts = factsOf({
    name: 'win',
    onboot: '1',
    parent: 'before_update',
    vmstate: 'local-lvm:vm-201-state-before_update',
    boot: 'order=scsi0;ide2;net0',
    net0: 'virtio,bridge=vmbr0',
    net1: 'e1000=bc:24:11:00:02:01,bridge=vmbr1,tag=5,firewall=1',
    scsi0: 'local-lvm:base-900-disk-0/vm-201-disk-0,iothread=1,size=32G,ssd=1',
    tpmstate0: 'local-lvm:vm-201-disk-1,size=4M,version=v2.0',
    'special-sections': { cloudinit: {} },
    meta: 'creation-qemu=9.0.2,ctime=1720000000',
  });
  assert.deepEqual([facts.hostname, facts.onboot], ['win', true]);
  assert.deepEqual([facts.macs, facts.bridges], [['BC:24:11:00:02:01'], ['vmbr0', 'vmbr1']]);
  assert.deepEqual(facts.storages, ['local-lvm']);
  assert.deepEqual(
    facts.config.mounts.map(({ key, bytes }) => [key, bytes]),
    [
      ['scsi0', 32 * 1024 ** 3],
      ['tpmstate0', 4 * 1024 ** 2],
    ],
  );
});
