/** Tests the advice for a failed node's guest whose disks are all on shared storage. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KINDS, playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';
import { clusterOf } from '../all-nodes/cluster.ts';

const storages = [
  { id: 'local', content: ['rootdir', 'images'] },
  { id: 'nas', content: ['backup', 'rootdir', 'images'], shared: true },
];
const MOVE = {
  lxc: 'mv /etc/pve/nodes/pve1/lxc/101.conf /etc/pve/nodes/pve2/lxc/101.conf && pct start 101',
  qemu: 'mv /etc/pve/nodes/pve1/qemu-server/101.conf /etc/pve/nodes/pve2/qemu-server/101.conf && qm start 101',
};
const UNPLUG = "unplug pve1's power cord, then run";
const FAILS = ['cron', 'kill pve1', 'cron 5'];

const onNas = (home: Home = {}): Home => ({ storage: 'nas', ...home, world: { storages, ...home.world } });

function alertHas(text: string, expected = true): StoryStep {
  return ({ mails }) => {
    const alert =
      mails.findLast(({ subject }) => subject.includes('pve1 is down')) ?? assert.fail('no alert');
    assert.equal(alert.text.includes(text), expected, alert.text);
  };
}

for (const kind of KINDS)
  test(`the alert and the question name the move of the config, and ProxWarden follows it (${kind})`, () =>
    playHome(onNas({ kind }), [
      ...FAILS,
      alertHas(`${UNPLUG} \`${MOVE[kind]}\` on pve2`),
      'answer no',
      'run failover --node pve1',
      'expect said /unplug pve1.s power cord, then run\\s[^]*101.conf[^]*Is pve1 powered off/',
      async ({ lab, clock, rules }) => {
        // The rules know a guest by its node.
        rules.destroyed({ vmid: 101, node: 'pve1' });
        const [from = '', to = ''] = MOVE[kind].match(/nodes\S+/g) ?? [];
        const read = await clock.run(lab.shell('pve2', { kind: 'read-config', path: from }));
        const sha1 = read.kind === 'ended' ? read.output.slice(0, 40) : '';
        await clock.run(lab.shell('pve2', { kind: 'move-config', from, to, sha1 }));
      },
      'start 101 by hand',
      'cron 3',
      'expect health web healthy',
      'revive pve1',
      'cron 3',
      'expect running web on pve2',
      'expect copies web 1',
    ]));

const WITH_VOTES = `${UNPLUG} \`pvecm expected 1\` on pve2, then run \`${MOVE.lxc}\` on pve2`;

test('with two nodes, the votes are lowered in between', () =>
  playHome(onNas({ world: { nodes: ['pve1', 'pve2'] } }), [...FAILS, alertHas(WITH_VOTES)]));

test('the same when ProxWarden runs on the two nodes', async (t) => {
  const containers = [
    { vmid: 101, name: 'web', node: 'pve1', storage: 'nas', serves: ['http 10.0.0.101:80'] },
    { vmid: 102, name: 'db', node: 'pve2', serves: ['http 10.0.0.102:80'] },
  ];
  const play = await clusterOf(t, 2, { world: { storages, containers } });
  await play(
    'kill pve1',
    5,
    'expect 1 mails of /unplug pve1.s power cord, then run `pvecm expected 1` on pve2, then run `mv /',
  );
  await play(
    'answer no',
    'run failover --node pve1',
    'expect said /pvecm\\s[^]*101.conf[^]*Is pve1 powered off/',
  );
});

const NO_WAY: Readonly<Record<string, readonly [Home, ...StoryStep[]]>> = {
  'one disk is local': [
    onNas({ kind: 'qemu', storage: 'local', config: { scsi1: 'nas:101/vm-101-disk-1.raw,size=100M' } }),
  ],
  'a local disk is newer than the backup': [
    onNas(),
    'api PUT /nodes/pve1/lxc/101/config mp0=local:101/vm-101-disk-1.raw,mp=/data,backup=1,size=100M',
  ],
  'it has a device of its node': [
    onNas({ kind: 'qemu', config: { usb0: 'host=10c4:ea60' }, failover: 'acceptLoss: [usb0]' }),
  ],
};

for (const [why, [home, ...before]] of Object.entries(NO_WAY))
  test(`no message advises it if ${why}`, () =>
    playHome(home, [...before, ...FAILS, alertHas('.conf', false)]));

test('the advised node is one that has the storage', () =>
  playHome(onNas(), ['unmount nas from pve2', 'wait 6m', ...FAILS, alertHas('pct start 101` on pve3')]));
