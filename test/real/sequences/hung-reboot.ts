/** A node of a pair stops its guest for a reboot, hangs, and never returns. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { EXIT } from '../../../lib/util/errors.ts';
import { WRITEBACK_SECONDS } from '../boot-hold.ts';
import { Sequence } from '../sequence.ts';
import { equip } from './standalone.ts';

/** Services stop in reverse order, so this one blocks the shutdown after the guests and before the API. */
const HANG = [
  'systemd-run --unit=proxwarden-suite-hang -p RemainAfterExit=yes -p Before=pve-guests.service',
  "-p After='pveproxy.service pvedaemon.service pvestatd.service ssh.service'",
  "-p ExecStop='/bin/sleep infinity' -p TimeoutStopSec=infinity true",
].join(' ');

export const hungReboot = new Sequence(
  'hung-reboot',
  { topologies: ['standalone'], access: ['token'] },
  async (t) => {
    const { cluster, proxwarden, site, step } = t;
    const [home, other] = t.nodes;
    const web = await t.createContainer('web', { node: home });
    const poll = async (): Promise<string> => (await proxwarden.run('check-and-failover')).output;
    /** A container whose init is suspended keeps serving, and shuts down only when it continues. */
    const signalInit = (signal: 'STOP' | 'CONT'): Promise<string> =>
      cluster.root(home, `kill -${signal} $(lxc-info -n ${web.vmid} -p -H)`, () => undefined);

    await step('set up', async () => {
      await proxwarden.initStandalone();
      await equip(t);
      proxwarden.configure({ 'defaults.rebootGrace': '2m' }, home);
      const password = ['--password-file', site.passwordFile];
      await proxwarden.run(['init', '--pair', 'automatic', ...password], {
        answers: [[/Do both plugs/, 'yes']],
      });
      await proxwarden.run(['init', '--rights', '--cluster', other, '--yes', ...password]);
      await proxwarden.run('backup');
      await t.sleep(WRITEBACK_SECONDS);
      await proxwarden.pollUntil('web is healthy', ({ code }) => code === EXIT.ok);
    });

    await step('one poll sees the shutdown begin, and the next finds the guest stopped', async () => {
      await cluster.root(home, HANG, () => undefined);
      await signalInit('STOP');
      await cluster.begin('POST', `/nodes/${home}/status`, { command: 'reboot' });
      await cluster.untilTask(home, 'stopall');
      assert.match(await poll(), /1 of 1 guests? healthy/);
      await signalInit('CONT');
      const Status = z.object({ status: z.string() });
      await t.until('web is stopped', async () => {
        return (
          (await cluster.get(`/nodes/${home}/lxc/${web.vmid}/status/current`, Status)).status === 'stopped'
        );
      });
      assert.match(await poll(), /rebootGrace/);
      await cluster.crash(home);
    });

    await step('failover --node finds the guest during rebootGrace', async () => {
      const { output } = await proxwarden.run(`failover --node ${home} --dry-run`, { exit: 'any' });
      assert.match(output, /web would not be moved/);
    });

    await step(
      'after rebootGrace the guest counts as failed, and recovers once the node is off',
      async () => {
        // The plug has not been rehearsed, so an operator has to switch it.
        await proxwarden.pollUntil('action is required', ({ code }) => code === EXIT.blocked);
        await proxwarden.run(`fence off ${home} --yes ${home}`);
        await proxwarden.pollUntil('web responds', () => web.responding());
        await web.expect({ node: other, marker: 'web' });
      },
    );

    await step('the original stays stopped when its node returns', async () => {
      await proxwarden.run(`fence on ${home} --yes ${home}`);
      assert.equal((await cluster.config({ node: home, vmid: web.vmid }))['onboot'], 0);
    });
  },
);
