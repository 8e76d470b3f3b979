/**
 * The setup of the manual, on real nodes: the Debian package with the nodes' own Node.js and systemd, the inventory as
 * `init` writes it, and no plug. Its owner runs the commands in the notifications.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Answers } from './driver.ts';
import type { Guest } from './guest.ts';
import { allowSsh, exposeDevices, installDeb, run } from './on-nodes.ts';
import type { Context } from './sequence.ts';

export const PATIENT = { seconds: 420, everySeconds: 2 };

/** The options of a sequence with this setup. */
export const DEFAULT_SETUP = {
  topologies: ['three', 'standalone'],
  access: ['token'],
  onlyByName: true,
  needsRealNodes: true,
} as const;

/** The ProxWarden hosts: the third node of a cluster, or both nodes of a mutual pair. */
export function hostsOf({ nodes }: Context): readonly [string, ...string[]] {
  return nodes[2] === undefined ? nodes : [nodes[2]];
}

/** Protects the guests that exist now. `answers`: those that differ from the defaults of `init`. */
export async function setUp(t: Context, answers: Answers = []): Promise<void> {
  const { nodes, step } = t;
  const [first, second, last = second] = nodes;
  const hosts = hostsOf(t);

  await step('apt install', () => installDeb(t, hosts));

  await step('init, and the commands that it prints', async () => {
    const { output } = await run(t, hosts[0], 'init --all-nodes=false', {
      answers: [...answers, ...initAnswers(t, await exposeDevices(t))],
    });
    if (t.topology === 'standalone') {
      await allowSsh(t, second, first);
      await paste(t, second, /as root:\n((?: {2}.*\n?)+)/.exec(output)?.[1]);
    } else {
      const { stdout } = await run(t, last, 'init --boot-hold');
      for (const node of nodes) await paste(t, node, stdout);
    }
  });

  await step('doctor finds no failure', async () => {
    // Warnings depend on the site, such as one about its canaries.
    const passes = async (): Promise<boolean> =>
      /^(0 failures|No problems)/m.test((await run(t, last, 'doctor', { exit: 'any' })).output);
    // Each node of a pair must first see that the other has turned onboot off.
    await t.until('doctor passes', passes, { everySeconds: 30 });
  });
}

/** Fails a guest of the first node over, writes `on the copy`, and boots that node. Returns the failback command. */
export async function failOver(t: Context, guest: Guest): Promise<string> {
  const { cluster, step } = t;
  const [home, second, survivor = second] = t.nodes;

  await step(`${home} fails, and the command in the alert recovers ${guest.name}`, async () => {
    await guest.write('not backed up');
    const command = await notifiedCommand(t, 'failover', () => cluster.crash(home));
    assert.deepEqual(guest.copies(), []);
    await run(t, survivor, command, { answers: [[/powered off\?/, 'yes']] });
    await guest.expect({ marker: guest.name });
    await guest.write('on the copy');
  });

  return step(`${home} returns`, async () => {
    const command = await notifiedCommand(t, 'failback', () => cluster.powerOn(home));
    await cluster.untilOnline();
    return command;
  });
}

export function initAnswers({ site }: Context, devicesUrl: string): Answers {
  return [
    [/Address of the second node/, site.nodes[1]?.address ?? ''],
    [/Does the fingerprint match/, 'yes'],
    [/Password of root/, readFileSync(site.passwordFile, 'utf8').replace(/\n$/, '')],
    [/Where should alerts go/, 'webhook'],
    [/URL of the webhook/, `${devicesUrl}/notify`],
    // Enter accepts every default.
    [/\[[^/]+\] *$/, ''],
  ];
}

/** Runs a shell command as root, and adds its output to the transcript. */
export async function paste(t: Context, node: string, command: string | undefined): Promise<string> {
  assert.ok(command !== undefined, 'no command was printed');
  const output = await t.cluster.root(node, `exec 2>&1; ${command}`, () => undefined);
  t.proxwarden.terminal.log(output);
  return output;
}

/** Returns a function that gives the text of all notifications from now on. */
export function inbox({ proxwarden: { notifications } }: Context): () => string {
  const before = notifications.length;
  return () =>
    notifications
      .slice(before)
      .map(({ title, text }) => `${title}\n${text}`)
      .join('\n\n');
}

/** Waits for a notification with a command that starts with `words`, and returns that command. */
export function commandIn(t: Context, received: () => string, words: string): Promise<string> {
  const pattern = new RegExp(`\`(${words} [^\`]+)\``);
  return t.until(`a notification names ${words}`, () => pattern.exec(received())?.[1], PATIENT);
}

/** Causes `event`, and returns the arguments of the command `proxwarden VERB` in the notification that follows. */
export async function notifiedCommand(t: Context, verb: string, event: () => Promise<void>): Promise<string> {
  const received = inbox(t);
  await event();
  return (await commandIn(t, received, `proxwarden ${verb}`)).replace('proxwarden ', '');
}
