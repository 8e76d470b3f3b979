/** Tests that the notification of a move has the step that brings back what the copy lacks. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOMATIC, playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';

const TUNNEL = [
  'lxc.cgroup2.devices.allow: c 10:200 rwm',
  'lxc.mount.entry: /dev/net/tun dev/net/tun none bind,create=file',
];
const INSERT = `sed -i ${TUNNEL.map((line) => `-e '1i ${line}'`).join(' ')} /etc/pve/nodes/pve2/lxc/1000101.conf`;
const FAILBACK = 'proxwarden failback web';
const SERVICE_FAILS = ['cron', 'break web on pve1', 'cron 10', 'expect running web on pve2'];
const NODE_FAILS = ['cron', 'kill pve1', 'cron 6', 'expect running web on pve2'];

/** Asserts the commands in the step of the notification that web is up. */
function advises(...expected: readonly string[]): StoryStep {
  return ({ mails }) => {
    const { text } =
      mails.findLast(({ subject }) => subject.includes('web is up')) ?? assert.fail('no all-clear');
    const steps = text.split('\n').filter((line) => line.startsWith('→'));
    assert.deepEqual(
      [...steps.join().matchAll(/`([^`]+)`/g)].map(([, command]) => command),
      expected,
      text,
    );
    assert.doesNotMatch(text, /hunter2/);
  };
}

const withRaw = (raw: readonly string[]): Home => ({ ...AUTOMATIC, raw });

for (const [cause, steps] of Object.entries({ service: SERVICE_FAILS, node: NODE_FAILS }))
  test(`the raw lines of a tunnel are set again on the copy, after its ${cause} has failed`, () =>
    playHome(withRaw(TUNNEL), [...steps, advises(INSERT)]));

test('a line that may contain a secret, or that changes the owners of files, waits for the failback', () =>
  playHome(withRaw([...TUNNEL, 'lxc.environment: KEY=hunter2', 'lxc.idmap: u 0 100000 65536']), [
    ...SERVICE_FAILS,
    advises(INSERT, FAILBACK),
  ]));

test('a line that only the backup has is never advised', () =>
  playHome(withRaw([]), [
    ({ lab }) => {
      for (const archive of lab.storages.archives)
        Object.assign(archive, { config: `${archive.config}lxc.hook.pre-start: sh -c id\n` });
    },
    ...NODE_FAILS,
    'expect 1 mails of /the copy lacks lxc.hook.pre-start/',
    ({ mails }) => assert.doesNotMatch(mails.map(({ text }) => text).join(), /sh -c id/),
  ]));

test('a device that stays with its node comes back with the failback', () =>
  playHome(
    {
      ...AUTOMATIC,
      kind: 'qemu',
      config: { usb0: 'host=10c4:ea60' },
      failover: 'auto: true, acceptLoss: [usb0]',
    },
    [...NODE_FAILS, advises(FAILBACK)],
  ));

test('a copy that has all its settings needs no step', async () => {
  await playHome(withRaw([]), [...SERVICE_FAILS, advises()]);
  const more = `${AUTOMATIC.more}\nshell: { ssh: { user: root } }`;
  await playHome({ raw: TUNNEL, more, failover: 'auto: true, restoreVia: auto' }, [
    ...SERVICE_FAILS,
    advises(),
  ]);
});
