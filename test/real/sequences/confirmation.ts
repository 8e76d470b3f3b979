/** Failovers for which nothing but an operator can prove that the node is off. */

import assert from 'node:assert/strict';
import { Sequence } from '../sequence.ts';

export const defaultAlert = new Sequence(
  'default-alert',
  { topologies: ['three'], access: ['token'] },
  async ({ cluster, proxwarden, nodes, createContainer, step }) => {
    const [home] = nodes;
    const guests = [
      await createContainer('web', { node: home }),
      await createContainer('db', { node: home }),
    ];
    const fences = Object.fromEntries(nodes.map((node) => [`nodes.${node}.fence`, ['manual']]));
    await step('set up', () => proxwarden.setUp({ ...fences, 'defaults.failover.auto': false }));

    const command = await step('one alert names the node, the data loss and a command', async () => {
      await cluster.crash(home);
      const find = () =>
        proxwarden.notifications.find(({ title }) => title.startsWith(`${home} is down, with `));
      await proxwarden.pollUntil('the alert is sent', find);
      assert.deepEqual(find()?.containers.toSorted(), ['db', 'web']);
      const [, advised = ''] =
        /^[^`]*`proxwarden ([^`]+)`.*A failover loses .*the changes since .*\(\d.* ago\).*\nRun proxwarden on the host \S+(?: as \S+)?\.$/s.exec(
          find()?.text ?? '',
        ) ?? [];
      assert.equal(advised, `failover --node ${home}`);
      return advised;
    });

    await step('--yes and the answer "no" start nothing', async () => {
      await proxwarden.run(`${command} --yes`, { exit: 4 });
      await proxwarden.run(`${command} --yes`, { exit: 2, answers: [[/powered off\?/, 'no']] });
      assert.equal((await cluster.guests()).length, guests.length);
    });

    await step('the command works as printed', async () => {
      await proxwarden.run(command, { answers: [[/powered off\?/, 'yes']] });
      for (const guest of guests) assert.notEqual((await guest.expect({ marker: guest.name })).node, home);
    });
  },
);

export const misreportingPlug = new Sequence(
  'misreporting-plug',
  { topologies: ['three'], access: ['token'] },
  async ({ cluster, proxwarden, nodes: [home], createContainer, step, now }) => {
    const web = await createContainer('web', { node: home });
    await step('set up', () => proxwarden.setUp());

    await step('a plug that reports off while its node responds is distrusted', async () => {
      cluster.bypassPlug(home, true);
      await proxwarden.pollUntil('the alert is sent', () =>
        proxwarden.notifications.some(({ title }) => title === `no automatic failover from ${home}`),
      );
    });

    await step('no copy starts beside the disconnected original', async () => {
      await cluster.disconnect(home);
      await proxwarden.pollUntil('the failover is blocked', ({ code }) => code === 4);
      const end = now() + 30_000;
      await proxwarden.pollUntil('30 s have passed', () => now() >= end);
      assert.deepEqual(
        (await cluster.guests()).map(({ vmid }) => vmid),
        [web.vmid],
      );
    });

    await step('after a rehearsal the plug is trusted again', async () => {
      cluster.bypassPlug(home, false);
      await cluster.connect(home);
      await cluster.untilOnline();
      await proxwarden.pollUntil('web is healthy', ({ code }) => code === 0);
      await proxwarden.run(`rehearse ${home}`, {
        answers: [
          [/to start:/, home],
          [/Press Enter/, ''],
        ],
      });
      await proxwarden.pollUntil('web is healthy', ({ code }) => code === 0);
      await cluster.disconnect(home);
      await proxwarden.pollUntil('web responds', () => web.responding());
      assert.notEqual((await web.expect({ marker: 'web' })).node, home);
    });
  },
);
