/** With `autostart: proxwarden`, guests start after a reboot whenever `onboot=1` would have started them. */

import assert from 'node:assert/strict';
import { DEFAULT_SETUP, inbox, paste, PATIENT, setUp } from '../default-setup.ts';
import type { Guest } from '../guest.ts';
import { run } from '../on-nodes.ts';
import { Sequence, type Context } from '../sequence.ts';

const OPTIONS = { ...DEFAULT_SETUP, topologies: ['standalone'] } as const;

export const autostart = new Sequence('autostart', OPTIONS, async (t) => {
  const { nodes, step } = t;
  const [home, other] = nodes;
  const guests = [
    await t.createContainer('web', { node: home }),
    await t.createContainer('app', { node: home }),
  ];
  await t.createContainer('db', { node: other });
  await setUp(t);

  await step('the guests start after an ordinary reboot, which raises no alert', async () => {
    const { notifications } = t.proxwarden;
    const before = notifications.length;
    await reboot(t, home, guests);
    // Unlike a phone, a webhook is told of each start.
    assert.deepEqual(
      notifications.slice(before).filter(({ urgency }) => urgency !== 'info'),
      [],
    );
  });

  await step('the guests start after a reboot during maintenance', async () => {
    for (const node of nodes) await run(t, node, `maintenance --node ${home} --for 2h`);
    await reboot(t, home, guests);
    for (const node of nodes) await run(t, node, `maintenance end --node ${home}`);
  });

  await step('the guests start after a reboot with a typo in their file, which is reported', async () => {
    const received = inbox(t);
    await paste(t, home, `sed -i 's/^guests:/guests/' /etc/proxwarden/inventory/${home}.yaml`);
    await run(t, home, 'validate', { exit: 2 });
    await reboot(t, home, guests);
    await t.until('a notification names the file', () => received().includes(`${home}.yaml`));
  });
});

/** Reboots a node as Proxmox's interface does, and waits until ProxWarden has started its guests. */
async function reboot(t: Context, node: string, guests: readonly Guest[]): Promise<void> {
  const bootId = (): Promise<string> => paste(t, node, 'cat /proc/sys/kernel/random/boot_id');
  const marker = await bootId();
  for (const guest of guests) await guest.write(marker);
  await t.cluster.begin('POST', `/nodes/${node}/status`, { command: 'reboot' });
  await t.until(`${node} has booted`, async () => (await bootId()) !== marker, PATIENT);
  for (const guest of guests) {
    const copy = await guest.expect({ node, vmid: guest.vmid, marker }, PATIENT);
    assert.notEqual((await t.cluster.config(copy))['onboot'], 1, `Proxmox VE has started ${guest.name}`);
  }
  t.note(`the guests responded ${await paste(t, node, 'cut -d. -f1 /proc/uptime')} s after the boot`);
  await t.cluster.untilOnline();
}
