/** Containers with a tunnel, privileges, a share and a device fail over and back, after `init` alone. */

import assert from 'node:assert/strict';
import { shellQuote } from '../../../lib/system/sh.ts';
import { DEFAULT_SETUP, inbox, notifiedCommand, paste, PATIENT, setUp } from '../default-setup.ts';
import type { Guest } from '../guest.ts';
import { run } from '../on-nodes.ts';
import { Sequence, type Context } from '../sequence.ts';

const TUNNEL = `lxc.cgroup2.devices.allow: c 10:200 rwm
lxc.mount.entry: /dev/net/tun dev/net/tun none bind,create=file`;
/** A device that only the first node has, also after a boot. */
const STICK = '/dev/test-stick';
const STICK_RULE = '/etc/tmpfiles.d/test-stick.conf';

export const hostSettings = new Sequence(
  'host-settings',
  { ...DEFAULT_SETUP, topologies: ['three'] },
  async (t) => {
    const { cluster, nodes, site, step } = t;
    const [node, second, host = second] = nodes;
    // The backup storage must be a network share.
    const share = `/mnt/pve/${site.storage.backup}/test-share`;
    t.defer(() => paste(t, node, `rm -rf ${share} ${STICK} ${STICK_RULE}`));
    await paste(t, node, `mkdir -p ${share} && echo 'on the NAS' >${share}/file`);
    await paste(t, node, `echo 'L ${STICK} - - - - /dev/zero' >${STICK_RULE} && ln -sf /dev/zero ${STICK}`);

    const vpn = await t.createContainer('vpn', { node, params: { features: 'keyctl=1,nesting=1' } });
    const docker = await t.createContainer('docker', { node, params: { unprivileged: 0 } });
    const media = await t.createContainer('media', { node, params: { mp0: `${share},mp=/data` } });
    const zigbee = await t.createContainer('zigbee', { node, params: { dev0: `${STICK},gid=20` } });
    const guests = [vpn, docker, media, zigbee];
    for (const { vmid } of [vpn, docker])
      await paste(
        t,
        node,
        `pct stop ${vmid} && echo '${TUNNEL}' >>/etc/pve/lxc/${vmid}.conf && pct start ${vmid}`,
      );

    const checkInside = async (stick: '20' | 'none'): Promise<void> => {
      for (const guest of [vpn, docker])
        assert.equal(await inside(t, guest, 'true </dev/net/tun && stat -c %t:%T /dev/net/tun'), 'a:c8');
      assert.match(await inside(t, docker, 'cat /proc/self/uid_map'), /^\s*0\s+0\s/);
      assert.equal(await inside(t, media, 'cat /data/file'), 'on the NAS');
      assert.equal(await inside(t, zigbee, `stat -c %g ${STICK} 2>/dev/null || echo none`), stick);
    };
    await step('the originals have their settings', () => checkInside('20'));

    await setUp(t, [[/a root shell on the nodes\?|Keep these mounts\?|run without them/, 'yes']]);

    await step('audit names the one loss', async () => {
      const { output } = await run(t, host, 'audit', { exit: 'any' });
      assert.deepEqual(output.match(/\w+ would lack \w+/g), ['zigbee would lack dev0']);
    });

    await step(`${node} fails, and the command in the alert recovers all four`, async () => {
      const command = await notifiedCommand(t, 'failover', () => cluster.crash(node));
      const received = inbox(t);
      await run(t, host, command, { answers: [[/powered off\?/, 'yes']] });
      for (const guest of guests) {
        await guest.expect({ marker: guest.name });
        await guest.write('on the copy');
      }
      await checkInside('none');
      await t.until('a notification names the loss', () => received().includes('lacks dev0'), PATIENT);
    });

    await step('the failback returns all four with every setting', async () => {
      const command = await notifiedCommand(t, 'failback', () => cluster.powerOn(node));
      await cluster.untilOnline();
      await run(t, host, command, { answers: [[/Continue\?/, 'yes']] });
      for (const guest of guests) await guest.expect({ node, vmid: guest.vmid, marker: 'on the copy' });
      await checkInside('20');
    });
  },
);

async function inside(t: Context, guest: Guest, command: string): Promise<string> {
  const { node, vmid } = await guest.expect({});
  return paste(t, node, `pct exec ${vmid} -- sh -c ${shellQuote(command)}`);
}
