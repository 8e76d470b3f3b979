/** The boot hold never keeps a node from starting its guests, or from shutting down. */

import assert from 'node:assert/strict';
import { ANSWER_SECONDS, HOLD_SECONDS } from '../../../lib/model/cluster/boot-hold.ts';
import { HOLD_FILE } from '../../../lib/model/cluster/hold-files.ts';
import { expectLog, installHold, untilHeld, WRITEBACK_SECONDS } from '../boot-hold.ts';
import { CLUSTER } from '../proxwarden.ts';
import { Sequence } from '../sequence.ts';

/** Proxmox VE's procedure "Separate a Node Without Reinstalling", in two parts, and the way back. */
const LOCAL_MODE = 'systemctl stop pve-cluster corosync && pmxcfs -l </dev/null >/dev/null 2>&1';
const SAVED = '/root/corosync.conf.saved';
const SEPARATE = `cp /etc/pve/corosync.conf ${SAVED} && rm /etc/pve/corosync.conf /etc/corosync/corosync.conf && sync`;
const REJOIN = `cp ${SAVED} /etc/pve/corosync.conf && mv ${SAVED} /etc/corosync/corosync.conf && sync`;

export const bootHold = new Sequence(
  'boot-hold',
  { topologies: ['two'], access: ['shell'] },
  async (context) => {
    const { cluster, proxwarden, nodes, createContainer, step, until, sleep, now } = context;
    const [home, other] = nodes;
    const web = await createContainer('web', { node: home });
    const root = cluster.root.bind(cluster, home);
    const bootAlone = async (): Promise<void> => {
      await cluster.powerOff(home);
      await cluster.powerOn(home);
      await untilHeld(context, home);
    };
    await step('set up', () => proxwarden.setUp());
    await step('install the boot hold', () => installHold(context));
    await sleep(WRITEBACK_SECONDS);
    await cluster.powerOff(other);

    await step('the node shuts down while the hold waits', async () => {
      await bootAlone();
      await root('systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl poweroff', (lab) =>
        lab.shutdown(home),
      );
      const isOff = (): Promise<boolean> =>
        root('true', () => undefined).then(
          () => false,
          () => true,
        );
      await until(`${home} is off`, isOff, { seconds: 420 });
      await sleep(30);
      assert.deepEqual(web.copies(), []);
    });

    await step('guests start after pvecm expected 1', async () => {
      await bootAlone();
      await sleep(HOLD_SECONDS + 5);
      assert.deepEqual(web.copies(), []);
      const start = now();
      await root('pvecm expected 1', (lab) => lab.expectOne(home));
      // No ProxWarden on this node answers the hold.
      await web.expect({ node: home }, { seconds: ANSWER_SECONDS + 120 });
      assert.ok(now() - start >= (ANSWER_SECONDS - 1) * 1000);
      await expectLog(context, home, 'starting guests');
    });

    await step('guests start on a node that is separated from its cluster', async () => {
      await bootAlone();
      await root(LOCAL_MODE, (lab) => lab.setSeparated(home, true));
      await web.expect({ node: home }, { seconds: 120 });
      await expectLog(context, home, 'local mode');
      await root(SEPARATE, () => undefined);
      try {
        await cluster.powerOff(home);
        await cluster.powerOn(home);
        await web.expect({ node: home }, { seconds: 300 });
        await expectLog(context, home, 'no corosync.conf');
      } finally {
        await root(REJOIN, (lab) => lab.setSeparated(home, false));
        await cluster.powerOff(home);
      }
    });

    await step('uninstall --cluster removes the hold', async () => {
      for (const node of nodes) await cluster.powerOn(node);
      await cluster.untilOnline();
      await proxwarden.run([
        'uninstall',
        '--cluster',
        CLUSTER,
        '--yes',
        '--password-file',
        context.site.passwordFile,
      ]);
      for (const node of nodes)
        await cluster.root(node, `test ! -e /etc/${HOLD_FILE}`, async (lab) => {
          assert.deepEqual(await lab.shell(node, { kind: 'greet' }), {
            kind: 'ended',
            exitCode: 0,
            output: '',
          });
        });
    });
  },
);
