/**
 * Invariant 26: one guest of a healthy cluster with automatic failover has a drawn trouble, and a day passes.
 * `RUNS=100 npm test -- random/everyday` plays that many new stories, and `SEED=7` replays one, or several that are
 * separated by commas.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import { MINUTE_MS } from '../../../lib/util/units.ts';
import { numbers } from '../../numbers.ts';
import { withBlocks } from '../../support/harness/inventory.ts';
import { Stage } from '../../support/harness/stage.ts';
import { WorldFile } from '../../support/harness/world.ts';
import { RUNS, SEED, SHOW } from '../../support/switches.ts';
import { playOn } from '../staged.ts';

const SAMPLE = [1, 2, 3, 4, 5, 6, 7, 8, 288148103];
const DAY = 1440;
/** Polls are frequent for this many minutes, and then as rare as they may be for failures to count. */
const DENSE = 20;
const SPARSE = 25;
/** A story ends early when the guest has served for this many minutes, and its trouble is over or left behind. */
const SETTLED = 4;

interface Trouble {
  /** `on`: ` on pve1` if the trouble stays with the node. */
  readonly begin: (on: string, seconds: number) => string[];
  /** The minutes after which version 0.5.0 served from another node: with one poll a minute, and with six. */
  readonly curedAfter?: readonly [number, number];
}

const TROUBLES = {
  slow: { begin: (on, seconds) => [`web responds in ${seconds}s${on}`] },
  dead: { begin: (on) => [`break web${on}`], curedAfter: [6.2, 5.4] },
  frozen: { begin: (on) => [`web responds never${on}`], curedAfter: [6.4, 5.9] },
  '5xx': { begin: (on) => [`web responds with status 502${on}`], curedAfter: [6.2, 5.4] },
  busy: { begin: (on) => [`web responds with status 503${on}`, 'web keeps its disk busy for 30m'] },
  'disk full': { begin: () => ['disk of 101 is 100% full', 'web responds with status 500'] },
  'cannot start': {
    begin: (on) => [`each start of 101${on} fails with no such device`, 'crash 101'],
    curedAfter: [6.3, 5.7],
  },
  'cannot restore': {
    begin: (on, seconds) => [
      `each restore of 101${on === '' ? '' : ' on pve2'} fails with unsupported version`,
      ...(seconds % 2 === 0
        ? ['break web on pve1']
        : ['each start of 101 on pve1 fails with bad boot', 'crash 101']),
    ],
  },
} satisfies Record<string, Trouble>;

function draw(seed: number) {
  const random = numbers(seed);
  const oneOf = <T>(first: T, ...more: T[]): T => more[Math.floor(random() * (more.length + 1))] ?? first;
  const all: [string, Trouble][] = Object.entries(TROUBLES);
  const [name, trouble] = all[seed % all.length] ?? assert.fail();
  return {
    name,
    trouble,
    minutes: oneOf(1, 4, 12, DENSE, 180, DAY, DAY),
    staysWithNode: oneOf(true, false),
    // A node cannot see that a VM's disk is full.
    kind: name === 'disk full' ? 'lxc' : oneOf('lxc', 'qemu'),
    hasNas: oneOf(true, false),
    isService: oneOf(true, false, false),
    seconds: 4 + Math.floor(random() * 25),
  };
}
type Story = ReturnType<typeof draw>;

function stageOf({ kind, hasNas }: Story): Stage {
  const disk = { storage: 'local-lvm', diskMiB: 400, usedMiB: 100 };
  const web = { vmid: 101, name: 'web', node: 'pve1', serves: ['http 10.0.0.101:80'], ...disk };
  const keeper = (node: string) => ({
    id: `proxwarden-${node}`,
    path: '/var/lib/local/proxwarden',
    content: ['backup'],
    nodes: [node],
  });
  const world = WorldFile.parse({
    onNodes: true,
    nodes: hasNas ? ['pve1', 'pve2', 'pve3'] : ['pve1', 'pve2'],
    storages: [
      { id: 'local', content: ['backup'] },
      { id: 'local-lvm', type: 'lvmthin', content: ['rootdir', 'images'] },
      ...(hasNas
        ? [{ id: 'nas', type: 'nfs', content: ['backup'], shared: true }]
        : [keeper('pve1'), keeper('pve2')]),
    ],
    [kind === 'lxc' ? 'containers' : 'vms']: [web],
    backups: [{ vmid: 101, storage: hasNas ? 'nas' : 'local', age: '2h' }],
  });
  const inventory = withBlocks(`cluster: home
api: $${hasNas ? 'three' : 'two'}-nodes
shell: local
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
notify:
  to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }]
defaults:
  interval: 10s
  backup: { maxAge: 30h, storage: ${hasNas ? 'nas' : '[proxwarden-pve1, proxwarden-pve2], copy: { from: local }'} }
  failover: { auto: true, restoreStorage: local-lvm }
guests:
  web: { vmid: 101, nodes: [pve2, ${hasNas ? 'pve3, ' : ''}pve1], checks: [http: 'http://10.0.0.101/'] }
`);
  return new Stage(world, { inventory });
}

async function play(story: Story, stage: Stage, step: (text: string) => Promise<void>): Promise<void> {
  const { name, trouble, minutes, staysWithNode, isService, seconds } = story;
  const { lab, labs, network, clock } = stage;
  const polls = `cron on pve1 --detach${isService ? ' --for 55s --every 10s' : ''}`;
  for (const text of ['cron on pve1, 2 times', 'join', 'wait 1m']) await step(text);
  const before = lab.storages.archives.map(({ at }) => at);
  const [begunAt, mailsBefore] = [clock.now(), stage.mails.length];
  const elapsed = (): number => (clock.now() - begunAt) / MINUTE_MS;
  const serving = () =>
    labs.running().find(({ node, services }) => {
      const { status, afterMs = 0, node: only = node } = network.responses?.get('web') ?? {};
      return services.some(({ up }) => up) && (only !== node || (status === undefined && afterMs < 30_000));
    });
  const faults: string[] = [];
  // The calls are judged as they arrive, since the trouble may end at any time.
  let servingSince = Infinity;
  let curedAfter = Infinity;
  const note = (): void => {
    const copy = serving();
    servingSince = copy === undefined ? Infinity : Math.min(servingSince, clock.now());
    if (copy !== undefined && copy.node !== 'pve1') curedAfter = Math.min(curedAfter, elapsed());
  };
  const push = labs.calls.push.bind(labs.calls);
  labs.calls.push = (call) => {
    const isStop = /^POST .*status.(stop|shutdown)/.test(call);
    // The trouble may end between the last check and the request.
    if (isStop && clock.now() - servingSince > 15_000) faults.push(`a working guest was stopped: ${call}`);
    if (isStop && name === 'busy' && elapsed() < Math.min(minutes, 30))
      faults.push(`a busy guest was stopped: ${call}`);
    return push(call);
  };
  lab.onChange(note);

  for (const text of trouble.begin(staysWithNode ? ' on pve1' : '', seconds)) await step(text);
  let isOver = false;
  const isSettled = (): boolean =>
    (isOver || curedAfter < Infinity) && clock.now() - servingSince > SETTLED * MINUTE_MS;
  while (elapsed() < DAY && !isSettled()) {
    if (!isOver && elapsed() >= minutes) {
      isOver = true;
      for (const text of ['web responds as usual', 'fix web', 'tasks well']) await step(text);
    }
    note();
    const next = begunAt + (Math.round(elapsed()) + (elapsed() < DENSE ? 1 : SPARSE)) * MINUTE_MS;
    await step(elapsed() < DENSE ? polls : 'cron on pve1 --detach');
    if (clock.now() < next) await step(`wait ${next - clock.now()}ms`);
  }
  await step('join');
  if (SHOW)
    console.log(
      story,
      `cured after ${curedAfter} min`,
      stage.mails.map(({ subject }) => subject),
    );

  assert.deepEqual(faults, []);
  const limit = (trouble.curedAfter?.[isService ? 1 : 0] ?? Infinity) + 1;
  if (staysWithNode && minutes > limit) assert.ok(curedAfter <= limit, `cured after ${curedAfter} min`);
  const mails = stage.mails.slice(mailsBefore);
  const backups = labs.calls.filter((call) => call.includes('/vzdump '));
  assert.ok(backups.length <= 3, `${backups.length} backups`);
  assert.ok(labs.containers().length <= 3, `${labs.containers().length} copies`);
  assert.ok(mails.length <= 12, mails.map(({ subject }) => subject).join('\n'));
  assert.ok(
    lab.storages.archives.some(({ at }) => at === Math.max(...before)),
    'the last earlier backup is gone',
  );
  if (serving() === undefined) assert.match(mails.at(-1)?.text ?? '', /→/, 'the owner is not asked to act');
  if (minutes <= 12) assert.ok(serving() !== undefined, 'the guest stays down after a passing fault');
}

const seeds =
  SEED?.split(',').map(Number) ??
  (RUNS === undefined ? SAMPLE : Array.from({ length: Number(RUNS) }, () => randomInt(2 ** 31)));
for (const seed of seeds) {
  const story = draw(seed);
  const { trouble: _, ...shown } = story;
  test(`SEED=${seed}: ${JSON.stringify(shown)}`, () => {
    const stage = stageOf(story);
    return playOn(stage, (step) => play(story, stage, step));
  });
}
