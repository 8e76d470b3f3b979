/** After a failover all nodes lose power, and the node that missed the failover boots first. */

import assert from 'node:assert/strict';
import { installHold, untilBooted, untilHeld, WRITEBACK_SECONDS } from '../boot-hold.ts';
import type { Guest } from '../guest.ts';
import { Sequence, type Context } from '../sequence.ts';

/** Two nodes need the root shell for `lowerVotes`. */
function onBothTopologies(name: string, script: (context: Context) => Promise<void>): [Sequence, Sequence] {
  return [
    new Sequence(name, { topologies: ['three'], access: ['token'] }, script),
    new Sequence(name, { topologies: ['two'], access: ['shell'] }, script),
  ];
}

/** Fails the guests over from the first node, cuts the power of all nodes, and powers on the first one alone. */
async function bootOutdated(context: Context, guests: readonly Guest[]): Promise<void> {
  const { cluster, proxwarden, topology, step } = context;
  const [home, ...others] = context.nodes;
  await context.sleep(WRITEBACK_SECONDS);
  await step('the guests are failed over', async () => {
    await cluster.powerOff(home);
    // On two nodes, a plug that was never rehearsed proves nothing.
    if (topology === 'two') {
      await proxwarden.pollUntil('a confirmation is needed', ({ code }) => code === 4);
      // The polls fail over a guest whose first attempt was cancelled.
      await proxwarden.run(`failover --node ${home} --confirm-off ${home}`, { exit: [0, 4] });
    }
    await proxwarden.pollUntil('all guests are healthy again', ({ code }) => code === 0);
    for (const guest of guests) await guest.write('on the copy');
  });
  await context.sleep(WRITEBACK_SECONDS);
  for (const node of others) await cluster.powerOff(node);
  await cluster.powerOn(home);
}

async function expectCopiesOnly({ nodes: [home] }: Context, guests: readonly Guest[]): Promise<void> {
  for (const guest of guests) assert.notEqual((await guest.expect({ marker: 'on the copy' })).node, home);
}

export const [advisedOnThree, advisedOnTwo] = onBothTopologies('boot-order-advised', async (context) => {
  const { cluster, proxwarden, createContainer, step, sleep } = context;
  const [home, ...others] = context.nodes;
  const guests = [await createContainer('web', { node: home })];
  await step('set up', () => proxwarden.setUp());
  await bootOutdated(context, guests);

  await step('the alert names the node to power off', async () => {
    await untilBooted(context, home);
    await cluster.untilTask(home, 'startall');
    const alert = () => proxwarden.notifications.find(({ text }) => text.startsWith(`→ Power off ${home}`));
    await proxwarden.pollUntil('the alert is sent', alert, { seconds: 60 });
    const [, first = '', last] = /Then power on (.*?), wait .* (\S+) last\./.exec(alert()?.text ?? '') ?? [];
    // A cluster lists its nodes in no fixed order.
    assert.deepEqual([first.split(' and ').toSorted(), last], [others.toSorted(), home]);
  });

  await step('in the advised order no original starts', async () => {
    await cluster.powerOff(home);
    for (const node of others) await cluster.powerOn(node);
    for (const node of others) await untilBooted(context, node);
    await cluster.powerOn(home);
    await cluster.untilOnline();
    await sleep(20);
    await expectCopiesOnly(context, guests);
  });
});

export const [ignoredOnThree, ignoredOnTwo] = onBothTopologies('boot-order-ignored', async (context) => {
  const { cluster, proxwarden, createContainer, step, sleep, allowTwoCopies } = context;
  const [home, ...others] = context.nodes;
  const guests = [await createContainer('web', { node: home }), await createContainer('db', { node: home })];
  await step('set up', () => proxwarden.setUp());
  await bootOutdated(context, guests);

  await step('without the hold, one poll stops the originals that started', async () => {
    await untilBooted(context, home);
    await cluster.untilTask(home, 'startall');
    await allowTwoCopies('a node boots with outdated configs and without the boot hold', async () => {
      for (const node of others) await cluster.powerOn(node);
      await cluster.untilOnline();
      // The HA manager starts an original that has an autostart block in its next round, and its mount takes 43 s.
      await sleep(75);
      await proxwarden.run('check-and-failover', { exit: 'any' });
      for (const guest of guests) assert.ok(guest.copies().every(({ node }) => node !== home));
    });
    await expectCopiesOnly(context, guests);
  });
});

export const [heldOnThree, heldOnTwo] = onBothTopologies('boot-order-held', async (context) => {
  const { cluster, proxwarden, createContainer, step, sleep } = context;
  const [home, ...others] = context.nodes;
  const guests = [await createContainer('web', { node: home })];
  await step('set up', () => proxwarden.setUp());
  const unprotected = await createContainer('other', { node: home });
  await step('install the boot hold', () => installHold(context));
  await bootOutdated(context, guests);

  await step('with the hold, the original stays stopped and other guests start', async () => {
    await untilHeld(context, home);
    for (const node of others) await cluster.powerOn(node);
    await unprotected.expect({ node: home }, { seconds: 300 });
    await cluster.untilOnline();
    await sleep(20);
    await expectCopiesOnly(context, guests);
  });
});
