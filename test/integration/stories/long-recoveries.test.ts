/** Recoveries that take long: the queued guests are neither reported nor lost, and the confirmation lasts as far as is safe. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';
import { LOG_LINES } from '../../support/switches.ts';

const NAMES = ['big', 'dns', 'web', 'wiki'];
const MAIL = `email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }`;
const PHONE = 'ntfy: { url: env:NTFY_URL, confirm: true }';

interface Home {
  /** How long the restore of the first guest takes. The others take seconds. */
  readonly minutes: number;
  readonly nodes?: number;
  /** The nodes that poll; default: a separate host does. */
  readonly hosts?: string | undefined;
  readonly fence?: string;
  readonly to?: string;
  readonly auto?: boolean;
  readonly world?: object;
  readonly perNode?: number;
  /** What makes others wait for the first guest. */
  readonly order?: 'startup' | 'needs';
  /** Steps before the confirmation. */
  readonly first?: readonly (string | number)[];
}

type Play = ((...steps: (string | number)[]) => Promise<void>) & { readonly stage: Stage };

/** pve1 has failed with four guests, which are restored one at a time. A number stands for that many minutes of polls. */
async function outage(t: TestContext, home: Home): Promise<Play> {
  const { minutes, hosts, fence = 'manual', to = MAIL, auto = false, perNode = 1, order } = home;
  const nodes = ['pve1', 'pve2', 'pve3'].slice(0, home.nodes ?? 3);
  const world = WorldFile.parse({
    nodes,
    onNodes: hosts !== undefined,
    throughputMiB: 1,
    containers: NAMES.map((name, n) => ({
      vmid: 101 + n,
      name,
      node: 'pve1',
      usedMiB: n === 0 ? minutes * 60 : 5,
      diskMiB: n === 0 ? 5000 : 100,
      config: order === 'startup' && n === 0 ? { startup: 'order=1' } : {},
      serves: [`http 10.0.0.${101 + n}:80`],
    })),
    backups: NAMES.map((_, n) => ({ vmid: 101 + n, age: '1h' })),
    ...home.world,
  });
  const entries = NAMES.map(
    (name, n) =>
      `  ${name}: { vmid: ${101 + n}, priority: ${n + 1}, ${order === 'needs' && name === 'web' ? 'needs: [big], ' : ''}checks: [http: 'http://10.0.0.${101 + n}/'] }`,
  );
  const inventory = `
cluster: home
api:
  endpoints: [${nodes.map((_, n) => `'https://10.0.0.${11 + n}:8006'`).join(', ')}]
  token: env:PROXWARDEN_TOKEN
${hosts === undefined ? '' : 'shell: local'}
notify: { to: [${to}] }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve1: { fence: [${fence}] } }
limits: { restoresPerNode: ${perNode}, restoresPerStorage: 4 }
defaults:
  nodes: [pve2]
  backup: { storage: nas, maxAge: 48h }
  failover: { restoreStorage: local, auto: ${auto} }
guests:
${entries.join('\n')}`;
  const stage = new Stage(world, { inventory });
  t.after(() => stage.close());
  const polls = (count: number): string =>
    hosts === undefined ? `cron ${count} --detach` : `cron on ${hosts}, ${count} times --detach`;
  const play = async (...steps: (string | number)[]): Promise<void> => {
    for (const step of steps.map((one) => (typeof one === 'number' ? polls(one) : one))) {
      try {
        await carryOut(stage, step);
        stage.check();
      } catch (error) {
        const log = stage.finish().split('\n').slice(-LOG_LINES);
        throw new Error(`at "${step}":\n${log.join('\n')}`, { cause: error });
      }
    }
  };
  await play('default output', 2, 'kill pve1', 5, ...(hosts === undefined ? [] : ['wait 20s', 'as pve2']));
  return Object.assign(play, { stage });
}

const REQUEST = 'run failover --node pve1 --confirm-off pve1 &';
const BY_PHONE = ['press /Review/', 1, 'wait 20s', 'press /cord/', 1];
const ALL_BACK = ['join', ...NAMES.map((name) => `expect running ${name} on pve2`)];
const NONE_STARTED = ['join', 'expect 0 calls of /POST .*status.start/'];

function runningCopies({ labs }: Stage): number {
  return labs.running().filter(({ node }) => node === 'pve2').length;
}

for (const [nodes, hosts] of [
  [2, 'pve2'],
  [3, 'pve2 pve3'],
] as const)
  test(`a request from the phone is not questioned while its guests are queued, on ${nodes} nodes`, async (t) => {
    const play = await outage(t, { minutes: 7, nodes, hosts, to: PHONE });
    await play(...BY_PHONE, 'wait 20s');
    const buttons: string[] = [];
    play.stage.ntfy.onReceived = ({ actions }) => void buttons.push(...actions.map(({ label }) => label));
    await play(9, ...ALL_BACK);
    assert.deepEqual(buttons, []);
  });

test('the runs finish a request from the phone whose process was killed', async (t) => {
  const play = await outage(t, { minutes: 2, nodes: 2, hosts: 'pve2', to: PHONE });
  await play(...BY_PHONE, 'wait 40s', 'runners on pve2 die', 6, ...ALL_BACK);
});

for (const [what, begin, end, hosts] of [
  [
    'the backup storage is unmounted',
    'always /GET .*storage.nas.content/ answers 500 not online',
    'no faults',
    undefined,
  ],
  ['the quorum is lost', 'cut pve3', 'mend pve3', 'pve2'],
] as const)
  test(`no queued guest is dropped or parked if ${what} for 70 s`, async (t) => {
    const play = await outage(t, { minutes: 4, hosts });
    // Without polls, the command has to finish the work itself.
    await play(REQUEST, 'wait 50s', begin, 'wait 70s', end, 'wait 4m');
    assert.equal(runningCopies(play.stage), NAMES.length);
  });

test('an automatic recovery keeps its queue while the backups cannot be listed', async (t) => {
  const play = await outage(t, { minutes: 5, auto: true });
  await play('run fence confirm pve1', 2, 'always /GET .*storage.nas.content/ answers 500 not online');
  await play('wait 70s', 'no faults', 'wait 5m');
  assert.equal(runningCopies(play.stage), NAMES.length);
});

/** The confirmation is 28 minutes old, so it expires during the first restore. The command's own polls are the cheapest. */
async function nearExpiry(t: TestContext, home: Partial<Home> = {}): Promise<Play> {
  const play = await outage(t, { minutes: 4, ...home });
  await play(...(home.first ?? []), 'run fence confirm pve1');
  for (let n = 0; n < 15; n += 1) await play('wait 108s', 'run check big');
  return play;
}
const LATE_REQUEST = 'run failover --node pve1 &';
const AGAIN = 'have to confirm again';

test('one confirmation lasts for a recovery of over an hour on two nodes', async (t) => {
  const play = await outage(t, { minutes: 64, nodes: 2, hosts: 'pve2' });
  await play('answer yes', 'run failover --node pve1', `expect not said /${AGAIN}/`, 'expect exit 0');
  await play(...ALL_BACK);
});

test('the runs use the extension after the command was killed', async (t) => {
  const play = await nearExpiry(t, { nodes: 2, world: { qdevice: '10.0.0.8' } });
  await play(LATE_REQUEST, 'wait 30s', 'runner dies', 7, ...ALL_BACK);
});

test('the extension serves a single guest, and no other', async (t) => {
  const play = await nearExpiry(t);
  await play('run failover big &', 3, 'run failover dns', 'expect exit 4', 'expect said /--confirm-off/');
  await play(1, 'join', 'expect running big on pve2', 'expect copies dns 1');
});

test('an earlier release that writes the state ends the extension for good', async (t) => {
  const play = await nearExpiry(t);
  await play(LATE_REQUEST, 'wait 30s');
  const file = join(play.stage.stateOf('a'), 'state.json');
  const dropped = (key: string, value: unknown): unknown => (key === 'silentAt' ? undefined : value);
  writeFileSync(file, JSON.stringify(JSON.parse(readFileSync(file, 'utf8'), dropped)));
  await play(3, ...NONE_STARTED, 'expect said /has expired[^]*`proxwarden failover --node pve1`/');
});

// After each step, the stage checks that no guest runs twice.
for (const [what, home, started] of [
  ['without quorum', {}, 4],
  [
    'with most of the votes',
    {
      nodes: 2,
      world: { nodes: [{ name: 'pve1', votes: 2 }, 'pve2'] },
      first: ['pvecm expected 1 on pve2', 4],
    },
    0,
  ],
] as const)
  test(`no guest runs twice if a node ${what} is powered on unseen`, async (t) => {
    const play = await nearExpiry(t, home);
    await play(LATE_REQUEST, 'wait 1m', 'cut pve1', 'revive pve1', 4, 'join');
    assert.equal(runningCopies(play.stage), started);
    const survivor = `expect running wiki on ${started === 0 ? 'pve1' : 'pve2'}`;
    await play(survivor, 'mend pve1', 2, survivor);
  });

test('the question announces a second confirmation where there will be no extension', async (t) => {
  const play = await outage(t, { minutes: 4, fence: 'manual: { valid: 1s }', to: PHONE });
  await play('answer no', 'run failover --node pve1', `expect said /valid for 1 s, so you will ${AGAIN}/`);
  await play('press /Review/', 'cron', 'join', `expect phone /${AGAIN}/`);
});

for (const [order, minutes] of [
  ['startup', 11],
  ['needs', 31],
] as const)
  test(`\`${order}\` waits for a restore of ${minutes} minutes`, async (t) => {
    const play = await outage(t, { minutes, order, perNode: 4, fence: 'manual: { valid: 2h }' });
    await play(REQUEST, `wait ${minutes * 60 - 15}s`, 'expect nothing runs of web', ...ALL_BACK);
  });
