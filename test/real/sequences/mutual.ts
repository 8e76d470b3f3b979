/**
 * Two machines and nothing else: each node runs ProxWarden and a backup server for the other. Real nodes need Proxmox
 * Backup Server installed. The sequence installs the Debian package on them, and removes it again.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parseDocument } from 'yaml';
import * as z from 'zod';
import { EXIT } from '../../../lib/util/errors.ts';
import { WRITEBACK_SECONDS } from '../boot-hold.ts';
import type { Result } from '../driver.ts';
import type { Guest } from '../guest.ts';
import { run } from '../on-nodes.ts';
import { IMPATIENT, type Settings } from '../proxwarden.ts';
import { Sequence, type Context } from '../sequence.ts';
import { labMachines, realMachines, type Machines } from './mutual-nodes.ts';

/** Several polls, in which a wrong start or failover would happen. */
const HOLD_SECONDS = 30;
const PATIENT = { seconds: 420, everySeconds: 2 };

/** `failed` has the original of `guest`, and `survivor` that of `resident`. */
interface Direction {
  readonly failed: string;
  readonly survivor: string;
  readonly guest: Guest;
  readonly resident: Guest;
}

const OPTIONS = {
  topologies: ['standalone'],
  access: ['token'],
  onlyByName: true,
  runsOnNodes: true,
} as const;

export const mutualBoot = new Sequence('mutual-boot', OPTIONS, async (t) => {
  const { cluster } = t;
  const [first, second] = t.nodes;
  const [web, db, dns] = await Promise.all([
    t.createContainer('web', { node: first }),
    t.createContainer('db', { node: second }),
    t.createContainer('dns', { node: first }),
  ]);
  await setUp(t, [web, db, dns]);

  await t.step('a node boots alone: dns starts, and web after one confirmation', async () => {
    await t.sleep(WRITEBACK_SECONDS);
    await Promise.all(t.nodes.map((node) => cluster.crash(node)));
    await alertAfter(t, web, () => cluster.powerOn(first));
    await dns.expect({ node: first });
    assert.deepEqual(web.copies(), []);
    await run(t, first, `fence confirm ${second}`);
    await web.expect({ node: first }, PATIENT);
    await cluster.powerOn(second);
    await db.expect({ node: second }, PATIENT);
  });
});

/** No guest has an accepted risk, so the observer tolerates nothing. */
export const mutual = new Sequence('mutual', OPTIONS, async (t) => {
  const { step } = t;
  const [first, second] = t.nodes;
  const [web, db] = await Promise.all([
    t.createContainer('web', { node: first }),
    t.createContainer('db', { node: second }),
  ]);
  const { devicesUrl, configure } = await setUp(t, [web, db]);

  const directions: readonly Direction[] = [
    { failed: first, survivor: second, guest: web, resident: db },
    { failed: second, survivor: first, guest: db, resident: web },
  ];
  for (const direction of directions) {
    const { failed } = direction;
    await step(`${failed} fails with its storage, during a backup to it`, () => failNode(t, direction));
    await step(`both lose power, and ${failed} boots first`, () => losePower(t, direction));
    await step(`failback to ${failed}`, () => failBack(t, direction));
  }

  await step('add the plugs', () =>
    configure((node) => {
      const url = `${devicesUrl}/plug/${node}`;
      const http = {
        off: `${url}?turn=off`,
        on: `${url}?turn=on`,
        status: { url, field: 'ison', off: false },
      };
      return { [`nodes.${node}.fence`]: [{ http }, 'manual'] };
    }),
  );
  for (const direction of directions) {
    await step(`the cable of ${direction.failed} is cut`, () => cutCable(t, direction));
    await step(`failback to ${direction.failed}`, () => failBack(t, direction));
  }
});

interface Pair {
  readonly devicesUrl: string;
  /** Changes the file of each node, and repeats the command that `init` has printed. */
  readonly configure: (settings: (node: string) => Settings) => Promise<void>;
}

async function setUp(t: Context, guests: readonly Guest[]): Promise<Pair> {
  const { cluster, step } = t;
  const machines = await step('install the package', async () =>
    t.isReal ? realMachines(t) : labMachines(t),
  );
  const { devicesUrl } = machines;
  if (t.isReal)
    await step('the printed commands set up the backup servers', () => addBackupServers(t, machines));
  const command = await step('init on one node', () => initPair(t, machines));
  const configure: Pair['configure'] = async (settings) => {
    await Promise.all(
      t.nodes.map((node) => machines.edit(node, (text) => withSettings(text, settings(node)))),
    );
    await machines.join(command);
  };
  await step('the printed command on the other node', async () => {
    // The lab's nodes have no gateway, which `init` makes the canary.
    const canaries = t.isReal ? {} : { canaries: [`tcp:${new URL(devicesUrl).host}`] };
    await configure(() => ({ ...IMPATIENT, 'defaults.interval': '10s', ...canaries }));
    for (const guest of guests) {
      const original = await guest.expect({});
      const hasOnboot = async (): Promise<boolean> => (await cluster.config(original))['onboot'] === 1;
      await t.until(
        'only the name server has onboot',
        async () => (await hasOnboot()) === (guest.name === 'dns'),
      );
    }
    // Each instance must have seen that, before it may rely on it.
    await t.sleep(HOLD_SECONDS);
    await untilProtected(t, guests.map(({ name }) => name).toSorted());
  });
  return { devicesUrl, configure };
}

function withSettings(text: string, settings: Settings): string {
  const document = parseDocument(text);
  for (const [path, value] of Object.entries(settings))
    if (value === undefined) document.deleteIn(path.split('.'));
    else document.setIn(path.split('.'), document.createNode(value));
  return document.toString();
}

function runInit(t: Context, { devicesUrl, initFlags }: Machines): Promise<Result> {
  const [first, second] = t.site.nodes;
  return run(t, t.nodes[0], ['init', ...initFlags].join(' '), {
    exit: 'any',
    answers: [
      // A real node proposes its own address.
      [/Address of one node/, t.isReal ? '' : (first?.address ?? '')],
      [/Address of the second node/, second?.address ?? ''],
      [/Does the fingerprint match/, 'yes'],
      [/Password of root/, readFileSync(t.site.passwordFile, 'utf8').replace(/\n$/, '')],
      [/Where should alerts go/, 'webhook'],
      [/URL of the webhook/, `${devicesUrl}/notify`],
      [/Install the service/, t.isReal ? '' : 'no'],
      [/Check again|five-minute job|Restart failed guests/, 'no'],
      [/Apply these|Create the job|smart plugs|protect the other|keep onboot|Fix this now/, ''],
    ],
  });
}

async function addBackupServers(t: Context, machines: Machines): Promise<void> {
  const { code, output } = await runInit(t, machines);
  assert.equal(code, EXIT.blocked, output);
  await Promise.all(
    t.nodes.map(async (node) => {
      const block = new RegExp(`On ${node}, .*\\n {2}apt install .*\\n((?: {2}.*\\n)+)`).exec(output)?.[1];
      assert.ok(block !== undefined, output);
      await t.cluster.root(node, `set -e\n${block}`, () => undefined);
    }),
  );
  const Listed = z.array(z.object({ plugintype: z.string().optional(), status: z.string().optional() }));
  for (const node of t.nodes)
    await t.until(`${node} lists both backup servers`, async () => {
      const storages = await t.cluster.get('/cluster/resources?type=storage', Listed, node);
      return (
        storages.filter(({ plugintype, status }) => plugintype === 'pbs' && status === 'available').length ===
        2
      );
    });
}

/** Returns the command for the second node. */
async function initPair(t: Context, machines: Machines): Promise<string> {
  const { code, output } = await runInit(t, machines);
  if (t.isReal) assert.equal(code, EXIT.ok, output);
  assert.equal(output.match(/Password of root/g)?.length, 2);
  const command = /as root:\n {2}(.*scp .*)/.exec(output)?.[1];
  assert.ok(command !== undefined, output);
  return command;
}

const Audit = z.object({
  nodes: z.array(z.object({ containers: z.array(z.object({ container: z.string(), outcome: z.string() })) })),
});

/** Waits until the first node predicts that each of these guests would recover. */
async function untilProtected(t: Context, names: readonly string[]): Promise<void> {
  const isProtected = async (): Promise<boolean> => {
    const { stdout } = await run(t, t.nodes[0], 'audit --json', { exit: 'any' });
    const guests = Audit.parse(JSON.parse(stdout)).nodes.flatMap(({ containers }) => containers);
    const recovering = guests
      .filter(({ outcome }) => outcome !== 'stays-down')
      .map(({ container }) => container);
    assert.deepEqual(recovering.toSorted(), names);
    return true;
  };
  await t.until('audit predicts a recovery', isProtected, { seconds: 120, everySeconds: 20 });
}

/** Runs `fault`, and waits for an alert about the guest. Returns a function that counts those with the same title. */
async function alertAfter(t: Context, { name }: Guest, fault: () => Promise<unknown>): Promise<() => number> {
  const { notifications } = t.proxwarden;
  const before = notifications.length;
  await fault();
  const { title, text } = await t.until(
    `an alert about ${name} arrives`,
    () =>
      notifications
        .slice(before)
        .find(({ containers, urgency }) => containers.includes(name) && urgency !== 'info'),
    PATIENT,
  );
  t.proxwarden.terminal.log(`alert: ${title}\n${text}`);
  return () => notifications.slice(before).filter((each) => each.title === title).length;
}

/** Confirms the failure on the survivor, and expects the guest there with the data of its backup. */
async function failOver(
  t: Context,
  { failed, survivor, guest, resident }: Direction,
  { marker, hasPlug }: { readonly marker: string; readonly hasPlug: boolean },
): Promise<void> {
  const since = t.now();
  const seconds = (): number => Math.round((t.now() - since) / 1000);
  const [respondedAfter, { output }] = await Promise.all([
    t.until(`${guest.name} responds`, () => guest.read(), PATIENT).then(seconds),
    hasPlug
      ? run(t, survivor, `failover --node ${failed} --yes`)
      : run(t, survivor, `failover --node ${failed}`, { answers: [[/powered off\?/, 'yes']] }),
  ]);
  t.note(`${guest.name} responded ${respondedAfter} s after the command, which took ${seconds()} s`);
  assert.match(output, /unreachable and may contain a newer backup/);
  // The copy's first backup can only go to its own node, unless it has to wait for the lock.
  assert.match(output, /would be lost if|has no backup yet/);
  await guest.expect({ node: survivor, marker });
  await resident.expect({ node: survivor });
}

async function backUp(t: Context, { failed, guest }: Direction, marker: string): Promise<void> {
  await guest.write(marker);
  await run(t, failed, `backup ${guest.name}`);
  await guest.write('not backed up');
}

async function failNode(t: Context, direction: Direction): Promise<void> {
  const { cluster } = t;
  const { failed, survivor, guest, resident } = direction;
  await backUp(t, direction, 'before the failure');
  // The survivor's nightly job writes to the node that fails, and then holds the vzdump lock.
  const [job] = await cluster.get('/cluster/backup', z.array(z.object({ storage: z.string() })), survivor);
  const upid = await cluster.begin('POST', `/nodes/${survivor}/vzdump`, {
    vmid: resident.vmid,
    storage: job?.storage ?? '',
  });
  const log = `/nodes/${survivor}/tasks/${encodeURIComponent(String(upid))}/log`;
  const uploading = t.isReal ? /Upload directory/ : /./;
  await t.until(
    'the backup uploads',
    async () => (await cluster.column(log, 't')).some((line) => uploading.test(line)),
    { everySeconds: 0.1 },
  );
  const alerts = await alertAfter(t, guest, () => cluster.crash(failed));
  const tasks = await cluster.column(`/nodes/${survivor}/tasks?source=active`, 'type');
  t.note(`the backup to ${failed} ${tasks.includes('vzdump') ? 'still holds the lock' : 'has ended'}`);
  assert.deepEqual(guest.copies(), []);
  await t.until('an alert names the command', () =>
    t.proxwarden.notifications.some(({ text }) => text.includes(`failover --node ${failed}`)),
  );
  await failOver(t, direction, { marker: 'before the failure', hasPlug: false });
  assert.equal(alerts(), 1);
}

async function losePower(t: Context, { failed, survivor, guest, resident }: Direction): Promise<void> {
  const { cluster } = t;
  await guest.write('on the copy');
  await t.sleep(WRITEBACK_SECONDS);
  await cluster.crash(survivor);
  await cluster.powerOn(failed);
  await cluster.untilOnline(failed);
  // Beside the service's own runs, this one is certain to have ended before the assertion.
  await run(t, failed, 'check-and-failover', { exit: 'any' });
  await t.sleep(HOLD_SECONDS);
  assert.deepEqual(guest.copies(), []);
  await cluster.powerOn(survivor);
  await guest.expect({ node: survivor, marker: 'on the copy' }, PATIENT);
  await resident.expect({ node: survivor }, PATIENT);
  await cluster.untilOnline();
}

async function cutCable(t: Context, direction: Direction): Promise<void> {
  const { cluster } = t;
  const { failed, survivor, guest } = direction;
  await backUp(t, direction, 'before the cut');
  await alertAfter(t, guest, () => cluster.disconnect(failed));
  await t.sleep(HOLD_SECONDS);
  assert.deepEqual(
    [t.nodes.map((node) => cluster.plug(node)), guest.copies().map(({ node }) => node)],
    [['on', 'on'], [failed]],
  );
  await failOver(t, direction, { marker: 'before the cut', hasPlug: true });
  assert.equal(cluster.plug(failed), 'off');
  await guest.write('on the copy');
  await cluster.connect(failed);
  await run(t, survivor, `fence on ${failed} --yes ${failed}`);
  await cluster.untilOnline();
  await t.sleep(HOLD_SECONDS);
  await guest.expect({ node: survivor, marker: 'on the copy' });
}

async function failBack(t: Context, { failed, survivor, guest }: Direction): Promise<void> {
  const line = `failback ${guest.name} --yes`;
  assert.match((await run(t, failed, line, { exit: EXIT.blocked })).output, new RegExp(`on ${survivor}`));
  // The copy's backup is repeated now that the other storage is back.
  await t.until(
    'the copy is backed up on the other node',
    async () => {
      const { stdout } = await run(t, survivor, `backup list ${guest.name}`, { exit: 'any' });
      return new RegExp(`pbs-${failed}\\S*:backup/.* current \\(`).test(stdout);
    },
    { seconds: 420, everySeconds: 15 },
  );
  await run(t, survivor, line);
  await guest.expect({ node: failed, vmid: guest.vmid, marker: 'on the copy' });
  await run(t, failed, `cleanup ${guest.name} --now --yes ${guest.name}`);
  await untilProtected(t, ['db', 'web']);
}
