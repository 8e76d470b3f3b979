/** With `same-vmid`, the original's config is aside. If its copy never works, the advice leads back to it. */

import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { Unattended } from '../../faults/passing/home.ts';
import { ONLY } from '../../support/switches.ts';

function story(title: string, play: (home: Unattended) => Promise<void>): void {
  if (new RegExp(ONLY ?? '').test(title))
    test(title, () => new Unattended('a container', undefined, 'same-vmid').play(play));
}

const WAY_BACK = /to return to CT 101 on .*/i;

/** The commands in a text, each with the node on which it is to be run. */
function commandsIn(text: string): { line: string; node: string | undefined }[] {
  return [...text.matchAll(/`([^`]+)`(?: on (pve\d))?/g)].flatMap(([, lines = '', node]) =>
    lines.split(' && ').map((line) => ({ line, node })),
  );
}

async function runAsPrinted(
  home: Unattended,
  { line, node }: { line: string; node: string | undefined },
): Promise<void> {
  const [, from, to] = /^mv \/etc\/pve\/(\S+) \/etc\/pve\/(\S+)$/.exec(line) ?? [];
  const [, verb, vmid] = /^pct (start|stop) (\d+)$/.exec(line) ?? [];
  const [, listed] = /^ls \/etc\/pve\/(\S+)$/.exec(line) ?? [];
  if (listed !== undefined)
    assert.ok(home.stage.lab.files(dirname(listed)).some((file) => listed.endsWith(file)));
  else if (from !== undefined && to !== undefined) home.stage.lab.moveFile(from, to);
  else if (verb === undefined) await home.step(line.replace(/^proxwarden /, 'run '), 'expect exit 0');
  // After the adoption, a scheduled run may be the first to start the guest.
  else if (verb === 'stop' || home.stage.labs.running().length === 0)
    await home.step(`api POST /nodes/${node}/lxc/${vmid}/status/${verb}`, 'wait 5s');
}

const lastAdvice = ({ stage }: Unattended): string =>
  stage.mails.flatMap(({ text }) => WAY_BACK.exec(text) ?? []).at(-1) ?? '';

async function assertServes(home: Unattended, node: string): Promise<void> {
  await home.minutes(3);
  assert.deepEqual([home.node, home.record?.current?.node, home.record?.error], [node, node, null]);
  home.assertAttachedIntact();
  await home.step('expect onboot 101 on', 'run status', 'expect exit 0');
}

const NO_START = 'each start of 101 on pve2 fails with startup failed';
const OUTAGE = ['kill pve1', 'cron 4', 'plug pve1 on', 'wait 30s'];
const FAILURES = {
  'fails its checks after a node failure': ['break web on pve2', ...OUTAGE],
  'does not start after a node failure': [NO_START, ...OUTAGE],
  'fails its checks after a crash': ['break web on pve2', 'crash 101', 'cron 5'],
};

for (const [what, steps] of Object.entries(FAILURES))
  for (const pause of [0, 1])
    story(
      `the alert leads back from a copy that ${what}, with ${pause} runs between its commands`,
      async (home) => {
        await home.step(...steps);
        await home.minutes(3);
        const commands = commandsIn(lastAdvice(home).replace(/\. That gives up.*/, ''));
        assert.notEqual(commands.length, 0, 'no alert names the way back');
        for (const command of commands) {
          await runAsPrinted(home, command);
          await home.minutes(pause);
        }
        await assertServes(home, 'pve1');
        await home.step(
          'fix web',
          'tasks well',
          'run failover web --planned --to pve2 --yes',
          'expect exit 0',
        );
        await assertServes(home, 'pve2');
      },
    );

const THERE_AND_BACK = [
  'run failover web --planned --to pve2 --yes',
  'cron',
  'run failback web --yes',
  'cron',
];
for (const [command, to, before] of [
  ['failback web --yes', 'the original', []],
  ['status', 'a copy that was itself restored', THERE_AND_BACK],
] as const)
  story(`\`${command}\` leads back to ${to}`, async (home) => {
    await home.step(...before, 'break web on pve2', ...OUTAGE, 'cron', `run ${command}`);
    const [advice = ''] = WAY_BACK.exec(home.stage.log.recent()) ?? [];
    // The log abbreviates the ids of operations.
    const printed = advice.replaceAll(/op#\d+/g, home.record?.current?.operation ?? '');
    for (const next of commandsIn(printed)) await runAsPrinted(home, next);
    await assertServes(home, 'pve1');
  });

story('a run between the swap and the adoption names the adoption', async (home) => {
  await home.step('break web on pve2', ...OUTAGE, 'cron 2');
  for (const command of commandsIn(lastAdvice(home)).filter(({ node }) => node === 'pve2'))
    await runAsPrinted(home, command);
  await home.step(
    'cron',
    'expect said /back to pve1 yourself, run `proxwarden adopt web 101`/',
    'expect nothing runs of web',
  );
});

story(
  'a failing copy keeps running, and the way back needs the home node and a copy that never worked',
  async (home) => {
    await home.step('break web on pve2', 'kill pve1', 'cron 5', 'expect running web on pve2', 'fix web');
    await home.minutes(2);
    assert.equal(home.node, 'pve2');
    await home.step('plug pve1 on', 'break web', 'cron 4', 'run status');
    assert.doesNotMatch(home.stage.log.text(), WAY_BACK);
  },
);

story('the original is not adopted while the copy runs without its config', async (home) => {
  await home.step('break web on pve2', ...OUTAGE, 'cron 2');
  for (const command of commandsIn(lastAdvice(home)).filter(({ line }) => line.startsWith('mv ')))
    await runAsPrinted(home, command);
  await home.step('expect vmid 101 on pve1', 'run adopt web 101', 'expect exit 4');
  assert.equal(home.record?.current?.node, 'pve2');
});

for (const [what, fault] of [
  ['was interrupted', 'kill pve2'],
  ['has ended', 'wait 1s'],
] as const)
  story(
    `the original's config returns after an operation that is too old to resume: its restore ${what}`,
    async (home) => {
      const restore = 'after /POST .nodes.pve2.lxc vmid/: in 5s:';
      await home.step(
        `${restore} runner dies`,
        `${restore} ${fault}`,
        'run failover web --planned --to pve2 --yes',
      );
      await home.step('wait 3h', 'revive pve2', 'wait 1m');
      await home.minutes(4);
      await home.step(
        'expect vmid 101 on pve1',
        'expect 0 calls of /DELETE/',
        'run ack web',
        'start 101 by hand',
      );
      await assertServes(home, 'pve1');
    },
  );

story('a rollback names the disk of its copy, which the token cannot list', async (home) => {
  await home.step('break web on pve2', 'run failover web --planned --to pve2 --yes');
  const [, volid, node] = /`pvesm free (\S+)` on (pve\d)/.exec(home.stage.log.recent()) ?? [];
  const disks = home.stage.lab.storages.disks.filter((disk) => disk.node === 'pve2');
  assert.deepEqual([[volid], node], [disks.map((disk) => disk.volid), 'pve2']);
});
