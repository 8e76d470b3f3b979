/** The default setup, without plugs: from the installation to a failover that is confirmed on the phone, and back. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import * as z from 'zod';
import { sh } from '../../../lib/system/sh.ts';
import { installPackage } from '../../support/e2e/package.ts';
import { NTFY_TOPIC } from '../../support/harness/ntfy.ts';
import type { Answers, Result } from '../driver.ts';
import type { Guest } from '../guest.ts';
import { startProcess } from '../processes.ts';
import { Sequence, type Context } from '../sequence.ts';

const GOAL_SECONDS = 15;
const CLOSELY = { everySeconds: 0.1 };
const SYSTEM_DIRECTORIES = ['/etc/proxwarden', '/var/lib/proxwarden'];

const History = z.array(
  z.object({
    kind: z.string(),
    status: z.string(),
    steps: z.array(z.object({ step: z.string(), tookMs: z.number().nullable() })),
  }),
);

/** On real nodes this installs the service on this machine, so it needs root, and a machine without ProxWarden. */
export const phone = new Sequence(
  'phone',
  { topologies: ['three'], access: ['token'], onlyByName: true },
  async (t) => {
    const { cluster, site, step } = t;
    const { ntfy, ntfyUrl } = t.proxwarden;
    const [home, other] = t.nodes;
    const web = await t.createContainer('web', { node: home });
    const secondsSince = (at: number): number => (t.now() - at) / 1000;
    const plainSeconds = await step('a plain restore and start', () => timePlainRestore(t, web, other));
    const host = await step('global install', () => (t.isReal ? systemHost(t) : labHost(t)));

    await step('init ends with a running service', async () => {
      ntfy.onReceived = ({ actions }) =>
        void (actions[0]?.label === 'Test button' && ntfy.press(/Test button/));
      const { output } = await host.init([
        [/Address of one node/, site.nodes[0]?.address ?? ''],
        [/Does the fingerprint match|Apply these changes|Enable the buttons/, 'yes'],
        [/Password of root/, readFileSync(site.passwordFile, 'utf8').replace(/\n$/, '')],
        [/Backup storage/, site.storage.backup],
        [/Storage for restored disks/, site.storage.local],
        [/Where should alerts go/, 'ntfy'],
        [/URL of the topic/, `${ntfyUrl}/${NTFY_TOPIC}`],
        [/Which guests may run twice/, ''],
        [/Restart failed guests/, 'no'],
        [/Install the service/, t.isReal ? 'yes' : 'no'],
        [/Install the|Show the command|Add smart plugs|Create the|Fix this now|Run the test restore/, 'no'],
      ]);
      assert.match(output, /the buttons work/);
      await host.run('backup web');
    });

    await step('the alert has the Review button', async () => {
      await cluster.crash(home);
      await t.until('the alert arrives', () => ntfy.button(/Review failover/));
      assert.equal(ntfy.received.at(-1)?.title, `${home} is down, with its guest web`);
    });

    await step('the first request gets the question', async () => {
      ntfy.press(/Review failover/);
      await t.until('the question arrives', () => ntfy.button(/power cord is pulled/));
      assert.deepEqual(web.copies(), []);
    });

    await step('the second request fails over', async () => {
      const pressedAt = t.now();
      const code = ntfy.press(/power cord is pulled/);
      await t.until('the service has received the reply', () => ntfy.polled.has(code), CLOSELY);
      const receivedAt = t.now();
      await t.until('web responds', () => web.read(), CLOSELY);
      const seconds = secondsSince(receivedAt);
      const more = seconds - plainSeconds;
      t.note(
        `from receipt to first response ${seconds.toFixed(1)} s, plain restore and start ${plainSeconds.toFixed(1)} s: ` +
          `${more.toFixed(1)} s more; the goal of ${GOAL_SECONDS} s is ${more <= GOAL_SECONDS ? 'met' : 'missed'}. ` +
          `The reply waited ${((receivedAt - pressedAt) / 1000).toFixed(1)} s for the next poll`,
      );
      if (!t.isReal) assert.ok(more <= GOAL_SECONDS);
      assert.notEqual((await web.expect({ marker: 'web' })).node, home);
      await t.until('the result arrives', () =>
        ntfy.received.some(({ title }) => title.includes('up again')),
      );
      const steps = History.parse(JSON.parse((await host.run('history web --json')).stdout)).flatMap((one) =>
        one.kind === 'failover' ? one.steps : [],
      );
      t.note(steps.map(({ step: name, tookMs }) => `${name} ${tookMs} ms`).join(', '));
    });

    await step('failback', async () => {
      await web.write('on the copy');
      await cluster.powerOn(home);
      await cluster.untilOnline();
      await t.until('the return is reported', () =>
        ntfy.received.some(({ message }) => message.includes('failback web')),
      );
      await host.run('failback web --yes');
      await web.expect({ node: home, marker: 'on the copy' });
    });
  },
);

/** The seconds from the request for a restore to the first response, with the original stopped. */
async function timePlainRestore(
  { cluster, site, until, now }: Context,
  web: Guest,
  node: string,
): Promise<number> {
  const [original] = web.copies();
  assert.ok(original !== undefined);
  const { backup, local } = site.storage;
  const vmid = web.vmid + 1;
  await cluster.call('POST', `/nodes/${original.node}/lxc/${web.vmid}/status/stop`);
  await cluster.call('POST', `/nodes/${original.node}/vzdump`, {
    vmid: web.vmid,
    storage: backup,
    compress: 'zstd',
  });
  const [ostemplate = ''] = await cluster.column(
    `/nodes/${node}/storage/${backup}/content?vmid=${web.vmid}`,
    'volid',
  );
  const requestedAt = now();
  await cluster.call(
    'POST',
    `/nodes/${node}/lxc`,
    { vmid, ostemplate, restore: 1, storage: local, onboot: 0 },
    CLOSELY,
  );
  const started = cluster.call('POST', `/nodes/${node}/lxc/${vmid}/status/start`);
  const [respondedAt] = await Promise.all([
    until('the plain copy responds', () => web.read(), CLOSELY).then(now),
    started,
  ]);
  await cluster.call('POST', `/nodes/${node}/lxc/${vmid}/status/stop`);
  await cluster.call('DELETE', `/nodes/${node}/lxc/${vmid}`);
  await cluster.call('POST', `/nodes/${original.node}/lxc/${web.vmid}/status/start`);
  await web.expect({ node: original.node });
  await until(
    'the cluster lists web as running',
    async () => (await cluster.guests()).map(({ status }) => status).join() === 'running',
  );
  return (respondedAt - requestedAt) / 1000;
}

interface Host {
  init(answers: Answers): Promise<Result>;
  run(line: string): Promise<Result>;
}

/** This machine, with the package in npm's global directory and the service under systemd or cron. */
async function systemHost({ defer, proxwarden }: Context): Promise<Host> {
  assert.equal(process.geteuid?.(), 0, 'this sequence needs root');
  for (const directory of SYSTEM_DIRECTORIES)
    assert.ok(!existsSync(directory), `${directory} exists, and would be deleted`);
  const $ = sh({
    env: { PATH: process.env['PATH'] ?? '', HOME: process.env['HOME'] ?? '' },
    timeoutMs: 180_000,
  });
  const { tarball } = installPackage({ after: (remove) => defer(async () => remove()) });
  assert.equal((await $`npm install -g --offline --no-audit --no-fund ${tarball}`).failure, null);
  const run = async (line: string, answers?: Answers): Promise<Result> => {
    const result = await startProcess(['proxwarden', ...line.split(' ')], { ...proxwarden.terminal, answers })
      .ended;
    assert.equal(result.code, 0, `proxwarden ${line}:\n${result.output}`);
    return result;
  };
  defer(async () => {
    const { failure } =
      await $`proxwarden uninstall; rm -rf ${SYSTEM_DIRECTORIES} && npm uninstall -g proxwarden`;
    assert.equal(failure, null);
  });
  return { init: (answers) => run('init', answers), run };
}

/** The lab has no service manager, so this starts the service's command every minute. */
async function labHost({ defer, proxwarden, sleep }: Context): Promise<Host> {
  let isInstalled = true;
  defer(async () => (isInstalled = false));
  const timer = async (): Promise<void> => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the end of the sequence changes it
    for (; isInstalled; await sleep(60))
      proxwarden.start('check-and-failover --detach --for 55s --every 10s');
  };
  return {
    async init(answers) {
      const result = await proxwarden.run(['init', '--token-file', proxwarden.tokenFile], {
        answers,
        exit: 'any',
      });
      void timer();
      return result;
    },
    run: (line) => proxwarden.run(line),
  };
}
