/** A guest is not moved without its last network card. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';
import { container, LVM, nodeHome } from '../cli/init-node-stage.ts';

const DOWN = ['cron', 'kill pve1', 'cron 2'];
const FAIL_OVER = 'run failover web --confirm-off pve1';
const CARD = { net0: '', hostpci0: '0000:01:00,pcie=1' };

function firewall(config: Record<string, string>, failover: string): Home {
  return { kind: 'qemu', config, failover, world: { drills: true } };
}

function runs(...places: string[]): StoryStep {
  return ({ labs }) =>
    assert.deepEqual(
      labs.running().map(({ node, vmid }) => `${node}/${vmid}`),
      places,
    );
}

const REFUSED: Record<string, Home> = {
  'a PCI card under runWithout': firewall(CARD, 'runWithout: [hostpci0]'),
  'a PCI card whose loss is not accepted': firewall(CARD, ''),
  'two PCI cards': firewall({ ...CARD, hostpci1: '0000:02:00' }, 'acceptLoss: [hostpci0, hostpci1]'),
  'a mapped card under acceptLoss': firewall({ ...CARD, hostpci0: 'mapping=wan' }, 'acceptLoss: [hostpci0]'),
  'a USB card': firewall({ net0: '', usb0: 'host=0bda:8153' }, 'runWithout: [usb0]'),
};

for (const [what, home] of Object.entries(REFUSED))
  test(`no failover without ${what}, as predicted`, () =>
    playHome(home, [
      'expect audit web stays-down',
      'expect finding restore-blocked',
      'expect not said /set failover.acceptLoss/',
      ...DOWN,
      FAIL_OVER,
      'expect said /no network card/',
      'expect not said /set failover.acceptLoss/',
      'expect copies web 1',
      runs(),
    ]));

for (const [restoreVia, place] of [
  ['api', 'pve1/101'],
  ['auto', 'pve2/1000101'],
] as const)
  test(`with restoreVia: ${restoreVia}, a container whose card is in raw lines ends on ${place}`, () =>
    playHome(
      {
        config: { net0: '' },
        raw: ['lxc.net.0.type: phys', 'lxc.net.0.link: enp1s0'],
        failover: `restoreVia: ${restoreVia}`,
        more: 'shell: { ssh: {} }',
      },
      [
        'cron',
        'run failover web --planned',
        `expect ${restoreVia === 'api' ? '' : 'not '}said /no network card/`,
        runs(place),
      ],
    ));

const MOVED: Record<string, Home> = {
  'a virtual card': firewall({ hostpci0: CARD.hostpci0 }, 'runWithout: [hostpci0]'),
  'a mapped card': firewall(
    { ...CARD, hostpci1: 'mapping=lan', usb0: 'host=1234:0001' },
    'runWithout: [hostpci0, usb0]',
  ),
};

for (const [what, home] of Object.entries(MOVED))
  test(`a VM that keeps ${what} is moved without another`, () =>
    playHome(home, [...DOWN, FAIL_OVER, 'expect exit 0', runs('pve2/1000101')]));

test('a test copy and a stopped copy need no card', () =>
  playHome(firewall(CARD, 'runWithout: [hostpci0]'), [
    'cron',
    'run drill web --dry-run',
    'expect said /VM 999000101/',
    'run restore web --vmid 901',
    'expect exit 0',
  ]));

test('init does not offer a copy without the last card, and reports that VM as not ready', async (t) => {
  const vm = (vmid: number, name: string, config: object) => ({
    ...container(vmid, name, 'pve1', LVM.id),
    agent: true,
    config,
  });
  const { run, inventory } = await nodeHome(t, {
    vms: [vm(103, 'firewall', CARD), vm(104, 'media', { hostpci0: '0000:00:02' })],
  });
  const { text } = await run('init');
  const { firewall: wall, media } = inventory().guests;
  assert.deepEqual([wall?.failover.acceptLoss, media?.failover.acceptLoss], [[], ['hostpci0']]);
  assert.match(text, /Not ready: firewall: .*no network card/);
});
