/**
 * The manual as root follows it, from `apt install` to `apt remove`: with the nodes' own Node.js and systemd, the
 * inventory as `init` writes it, and no plug. In a cluster the last node is the ProxWarden host. Stand-alone nodes form
 * a mutual pair.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { pathOf } from '../cluster.ts';
import type { Answers } from '../driver.ts';
import type { Guest } from '../guest.ts';
import { allowSsh, exposeDevices, installDeb, run } from '../on-nodes.ts';
import { Sequence, type Context } from '../sequence.ts';

const PATIENT = { seconds: 420, everySeconds: 2 };
const OPTIONS = {
  topologies: ['three', 'standalone'],
  access: ['token'],
  onlyByName: true,
  needsRealNodes: true,
} as const;

export const debianPackage = new Sequence('debian-package', OPTIONS, async (t) => {
  const { cluster, nodes, step } = t;
  const [home, second, survivor = second] = nodes;
  const isPair = t.topology === 'standalone';
  const hosts = isPair ? nodes : ([survivor] as const);
  const web = await t.createContainer('web', { node: home });
  const db = await t.createContainer('db', { node: second });

  await step('apt install', () => installDeb(t, hosts));

  await step('init, and the commands that it prints', async () => {
    const { output } = await run(t, hosts[0], 'init', { answers: initAnswers(t, await exposeDevices(t)) });
    if (isPair) {
      await allowSsh(t, second, home);
      await paste(t, second, /as root:\n((?: {2}.*\n?)+)/.exec(output)?.[1]);
    } else {
      const { stdout } = await run(t, survivor, 'init --boot-hold');
      for (const node of nodes) await paste(t, node, stdout);
    }
  });

  await step('doctor finds no failure, and audit predicts a recovery', async () => {
    // Warnings depend on the site, such as one about its canaries.
    const report = async (line: string): Promise<string> =>
      (await run(t, survivor, line, { exit: 'any' })).output;
    // Each node of a pair must first see that the other has turned onboot off.
    await t.until('doctor passes', async () => /^(0 failures|No problems)/m.test(await report('doctor')), {
      everySeconds: 30,
    });
    assert.match(await report('audit'), /web would wait for you/);
  });

  await step(`${home} fails, and the command in the alert recovers web`, async () => {
    await web.write('not backed up');
    const command = await notifiedCommand(t, 'failover', () => cluster.crash(home));
    assert.deepEqual(web.copies(), []);
    await run(t, survivor, command, { answers: [[/powered off\?/, 'yes']] });
    await web.expect({ marker: 'web' });
    await web.write('on the copy');
  });

  const failback = await step(`${home} returns`, async () => {
    const command = await notifiedCommand(t, 'failback', () => cluster.powerOn(home));
    await cluster.untilOnline();
    return command;
  });

  await step('the service stops an original that another tool starts', async () => {
    await startOriginal(t, web, home);
    await web.expect({ marker: 'on the copy' });
  });

  await step('the command in the notification moves web back', async () => {
    await run(t, survivor, failback, { answers: [[/Continue\?/, 'yes']] });
    await web.expect({ node: home, vmid: web.vmid, marker: 'on the copy' });
  });

  await step('apt remove', async () => {
    for (const host of hosts) {
      await paste(t, host, 'apt-get remove -y proxwarden');
      assert.equal(
        await paste(
          t,
          host,
          "find /etc/systemd/system /usr/bin -name 'proxwarden*' ! -path '*/pve-guests.*'",
        ),
        '',
      );
    }
  });

  await step('the guests start at the next boot, and the old copy does not', async () => {
    await Promise.all(nodes.map((node) => cluster.crash(node)));
    await Promise.all(nodes.map((node) => cluster.powerOn(node)));
    await cluster.untilOnline();
    await web.expect({ node: home, vmid: web.vmid, marker: 'on the copy' });
    await db.expect({ node: second, vmid: db.vmid, marker: 'db' });
  });
});

/** Does what Terraform does after a failover, and waits until the service has undone it. */
async function startOriginal(t: Context, guest: Guest, node: string): Promise<void> {
  const original = { node, vmid: guest.vmid };
  await t.allowTwoCopies('another tool starts the original', async () => {
    await t.cluster.call('PUT', `${pathOf(original)}/config`, { onboot: 1 });
    await t.cluster.begin('POST', `${pathOf(original)}/status/start`);
    await t.until('the original runs', () => guest.copies().length === 2, { everySeconds: 0.2 });
    const since = t.now();
    await t.until('the original is stopped', () => guest.copies().length === 1);
    t.note(`the original ran for ${Math.round((t.now() - since) / 1000)} s`);
  });
  await t.until('onboot is off', async () => (await t.cluster.config(original))['onboot'] !== 1);
}

function initAnswers({ site }: Context, devicesUrl: string): Answers {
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
async function paste(t: Context, node: string, command: string | undefined): Promise<string> {
  assert.ok(command !== undefined, 'no command was printed');
  const output = await t.cluster.root(node, `exec 2>&1; ${command}`, () => undefined);
  t.proxwarden.terminal.log(output);
  return output;
}

/** Causes `event`, waits for a notification that names the command `verb`, and returns that with its arguments. */
async function notifiedCommand(t: Context, verb: string, event: () => Promise<void>): Promise<string> {
  const { notifications, terminal } = t.proxwarden;
  const before = notifications.length;
  const received = (): string =>
    notifications
      .slice(before)
      .map(({ title, text }) => `${title}\n${text}`)
      .join('\n\n');
  const pattern = new RegExp(`\`proxwarden (${verb} [^\`]+)\``);
  await event();
  return t
    .until(`a notification names ${verb}`, () => pattern.exec(received())?.[1], PATIENT)
    .finally(() => terminal.log(received()));
}
