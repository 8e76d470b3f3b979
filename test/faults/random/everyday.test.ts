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
import { DrawnFaults } from '../../support/harness/armed.ts';
import { withBlocks } from '../../support/harness/inventory.ts';
import { readmeSetup } from '../../support/harness/readme.ts';
import { Stage } from '../../support/harness/stage.ts';
import { playOn } from '../../support/harness/steps.ts';
import { TASK_ERRORS, type Wording } from '../../support/harness/task-errors.ts';
import { WorldFile } from '../../support/harness/world.ts';
import { RUNS, SEED, SHOW } from '../../support/switches.ts';

const SAMPLE = [1, 2, 4, 5, 6, 307, 8, 9, 10, 288148103];
const DAY = 1440;
/** Polls are frequent for this many minutes, and then as rare as they may be for failures to count. */
const DENSE = 26;
const SPARSE = 25;
/** A story ends early when the guest has served for this many minutes, and its trouble is over or left behind. */
const SETTLED = 4;
const REBOOT_GRACE = 15;
/** A second failure, which a restart cures, lasts at most this many minutes, apart from a load's delay. */
const RESTARTED_AFTER = 7;

interface Trouble {
  /** `on`: ` on pve1` if the trouble stays with the node. */
  readonly begin: (on: string, seconds: number, hidesWrites: boolean, wording: Wording) => string[];
  /** Its tasks fail, so a story is also played in the README's setup. */
  readonly failsTasks?: true;
  /** The minutes after which version 0.5.0 served from another node: with one poll a minute, and with six. */
  readonly curedAfter?: readonly [number, number];
  /** For this many minutes, the guest does work that a stop would interrupt. */
  readonly worksFor?: number;
  /** The minutes for which its load may delay the cure. */
  readonly delay?: number;
}

const TROUBLES = {
  slow: { begin: (on, seconds) => [`web responds in ${seconds}s${on}`] },
  dead: { begin: (on) => [`break web${on}`], curedAfter: [6.2, 5.4] },
  frozen: { begin: (on) => [`web responds never${on}`], curedAfter: [6.4, 5.9] },
  'cannot restore': {
    failsTasks: true,
    begin: (on, seconds, _, wording) => [
      `each restore of 101${on === '' ? '' : ' on pve2'} fails with ${TASK_ERRORS.restore[wording]}`,
      ...(seconds % 2 === 0
        ? ['break web on pve1']
        : [`each start of 101 on pve1 fails with ${TASK_ERRORS.start[wording]}`, 'crash 101']),
    ],
  },
  '5xx': { begin: (on) => [`web responds with status 502${on}`], curedAfter: [6.2, 5.4] },
  busy: {
    // On ZFS, only its CPU shows a container's update.
    begin: (on, _, hidesWrites) => [
      `web responds with status 503${on}`,
      'web keeps its disk busy for 30m',
      ...(hidesWrites ? ['web keeps its cpu busy for 30m'] : []),
    ],
    worksFor: 30,
  },
  'disk full': { begin: () => ['disk of 101 is 100% full', 'web responds with status 500'] },
  'cannot start': {
    failsTasks: true,
    begin: (on, _, __, wording) => [
      `each start of 101${on} fails with ${TASK_ERRORS.start[wording]}`,
      'crash 101',
    ],
    curedAfter: [6.3, 5.7],
  },
  'disk check': { begin: (on) => [`break web${on}`, 'web reads its disk for 10m'], worksFor: 10 },
  'out of memory': {
    begin: (on) => [`web responds never${on}`, 'web is out of memory for 24h'],
    curedAfter: [6.4, 5.9],
    delay: REBOOT_GRACE,
  },
} satisfies Record<string, Trouble>;

const IDLE = ['keeps its disk busy', 'keeps its cpu busy', 'reads its disk', 'is out of memory'].map(
  (load) => `web ${load} for 0s`,
);

function draw(seed: number) {
  const random = numbers(seed);
  const oneOf = <T>(first: T, ...more: T[]): T => more[Math.floor(random() * (more.length + 1))] ?? first;
  const all: [string, Trouble][] = Object.entries(TROUBLES);
  const [name, trouble] = all[seed % all.length] ?? assert.fail();
  const story = {
    name,
    trouble,
    minutes: oneOf(1, 4, 12, DENSE, 180, DAY, DAY),
    staysWithNode: oneOf(true, false),
    // A node cannot see that a VM's disk is full.
    kind: name === 'disk full' ? 'lxc' : oneOf('lxc', 'qemu'),
    hasNas: oneOf(true, false),
    isService: oneOf(true, false, false),
    seconds: 4 + Math.floor(random() * 25),
    storage: oneOf('lvmthin', 'zfspool'),
    memoryUse: oneOf(0.3, 0.9),
    isRecorder: oneOf(true, false, false, false),
    bootSeconds: oneOf(0, 40),
    shutdownSeconds: oneOf(3, 3, 90),
    failsAgain: oneOf(true, false, false),
    wording: oneOf<Wording>('plain', 'timeout', 'lock'),
  };
  // The README's setup has a NAS, and polls from a separate host.
  const isReadme = trouble.failsTasks === true && story.hasNas && story.isService;
  return { ...story, isReadme };
}
type Story = ReturnType<typeof draw>;

function stageOf({ kind, hasNas, storage, memoryUse, bootSeconds, shutdownSeconds, isReadme }: Story): Stage {
  const disk = { storage: 'local-lvm', diskMiB: 400, usedMiB: 100 };
  const web = {
    vmid: 101,
    name: 'web',
    node: 'pve1',
    serves: ['http 10.0.0.101:80'],
    shutdownSeconds,
    ...disk,
  };
  const keeper = (node: string) => ({
    id: `proxwarden-${node}`,
    path: '/var/lib/local/proxwarden',
    content: ['backup'],
    nodes: [node],
  });
  const world = WorldFile.parse({
    onNodes: !isReadme,
    memoryUse,
    nodes: hasNas ? ['pve1', 'pve2', 'pve3'] : ['pve1', 'pve2'],
    storages: [
      { id: 'local', content: ['backup'] },
      { id: 'local-lvm', type: storage, content: ['rootdir', 'images'] },
      ...(hasNas
        ? [{ id: 'nas', type: 'nfs', content: ['backup'], shared: true }]
        : [keeper('pve1'), keeper('pve2')]),
    ],
    ...(kind === 'lxc' ? { containers: [web] } : { vms: [{ ...web, bootSeconds }] }),
    backups: [{ vmid: 101, storage: hasNas ? 'nas' : 'local', age: '2h' }],
  });
  const defaults = `shell: local
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults:
  interval: 10s
  backup: { maxAge: 30h, storage: ${hasNas ? 'nas' : '[proxwarden-pve1, proxwarden-pve2], copy: { from: local }'} }
  failover: { auto: true, restoreStorage: local-lvm }`;
  const inventory = withBlocks(`cluster: home
api: $${hasNas ? 'three' : 'two'}-nodes
notify:
  to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }]
${isReadme ? readmeSetup().defaults : defaults}
guests:
  web: { vmid: 101, nodes: [pve2, ${hasNas ? 'pve3, ' : ''}pve1], checks: [http: 'http://10.0.0.101/'] }
`);
  return new Stage(world, { inventory });
}

async function play(story: Story, stage: Stage, step: (text: string) => Promise<void>): Promise<void> {
  const { trouble, minutes, staysWithNode, isService, seconds, kind, isRecorder } = story;
  const hidesWrites = kind === 'lxc' && story.storage === 'zfspool';
  const delay = isRecorder && !hidesWrites ? REBOOT_GRACE : 0;
  const { lab, labs, network, clock } = stage;
  const poll = async (...flags: string[]): Promise<void> => {
    if (story.isReadme) stage.background(flags.length === 0 ? ['check-and-failover'] : readmeSetup().argv);
    else await step(['cron on pve1 --detach', ...flags].join(' '));
  };
  const dense = isService ? ['--for 55s --every 10s'] : [];
  if (isRecorder) for (const text of ['101 always writes 3 MB/s', 'wait 2h']) await step(text);
  for (const text of [story.isReadme ? 'cron 2' : 'cron on pve1, 2 times', 'join', 'wait 1m'])
    await step(text);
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
    if (isStop && elapsed() < Math.min(minutes, trouble.worksFor ?? 0))
      faults.push(`a busy guest was stopped: ${call}`);
    return push(call);
  };
  lab.onChange(note);

  for (const text of trouble.begin(staysWithNode ? ' on pve1' : '', seconds, hidesWrites, story.wording))
    await step(text);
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
    await poll(...(elapsed() < DENSE ? dense : []));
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
  // The guest is shut down for its restart and for its move, which begins with the next poll.
  const [slowSeconds, pollSeconds] = [story.shutdownSeconds - 3, isService ? 10 : 60];
  const restartSeconds = Math.ceil(slowSeconds / pollSeconds) * pollSeconds;
  const ownSeconds = restartSeconds + slowSeconds + (kind === 'qemu' ? story.bootSeconds : 0);
  const limit =
    (trouble.curedAfter?.[isService ? 1 : 0] ?? Infinity) + 1 + ownSeconds / 60 + (trouble.delay ?? delay);
  if (staysWithNode && minutes > limit) assert.ok(curedAfter <= limit, `cured after ${curedAfter} min`);
  const mails = stage.mails.slice(mailsBefore);
  const backups = labs.calls.filter((call) => call.includes('/vzdump '));
  // Each of six attempts may back the guest up, and so does its copy.
  assert.ok(backups.length <= (story.name === 'cannot restore' ? 7 : 3), `${backups.length} backups`);
  assert.ok(labs.containers().length <= 3, `${labs.containers().length} copies`);
  assert.ok(mails.length <= 12, mails.map(({ subject }) => subject).join('\n'));
  assert.ok(
    lab.storages.archives.some(({ at }) => at === Math.max(...before)),
    'the last earlier backup is gone',
  );
  if (serving() === undefined) assert.match(mails.at(-1)?.text ?? '', /→/, 'the owner is not asked to act');
  if (minutes <= 12) assert.ok(serving() !== undefined, 'the guest stays down after a passing fault');

  if (!story.failsAgain || !isSettled() || elapsed() >= 60) return;
  // One rare poll is too little to end the first outage.
  for (let polls = elapsed() > DENSE ? 3 : 0; polls > 0; polls -= 1) {
    await poll(...dense);
    await step('wait 59s');
  }
  // A cooldown must not delay the restart.
  for (const text of [
    'tasks well',
    'web responds as usual',
    ...IDLE,
    'after /POST .*status.start/: fix web',
    'break web',
  ])
    await step(text);
  const until = elapsed() + RESTARTED_AFTER + delay;
  while (serving() === undefined && elapsed() < until) {
    await poll(...dense);
    await step('wait 59s');
  }
  await step('join');
  assert.ok(serving() !== undefined, 'a second failure is not cured by a restart');
  assert.deepEqual(faults, []);
}

const seeds =
  SEED?.split(',').map(Number) ??
  (RUNS === undefined ? SAMPLE : Array.from({ length: Number(RUNS) }, () => randomInt(2 ** 31)));
const drawn = new DrawnFaults({ areChosen: seeds === SAMPLE });
for (const seed of seeds) {
  const story = draw(seed);
  const { trouble: _, ...shown } = story;
  test(`SEED=${seed}: ${JSON.stringify(shown)}`, () =>
    drawn.play(() => {
      const stage = stageOf(story);
      return playOn(stage, (step) => play(story, stage, step));
    }));
}
if (seeds !== SAMPLE) test('enough drawn faults have fired', (t) => drawn.assertEnoughFired(t));
