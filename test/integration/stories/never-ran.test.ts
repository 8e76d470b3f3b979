/** A copy that is proven never to have run supersedes nothing. Without that proof it stays the current one. */

import { test } from 'node:test';
import {
  AUTOMATIC,
  KINDS,
  playHome,
  type Home,
  type StoryStep,
  playSteps,
} from '../../support/harness/one-guest.ts';
import { loadScenario } from '../../support/harness/scenario.ts';
import { Stage } from '../../support/harness/stage.ts';

/** Each copy gets a bridge that its node lacks just before its start, so that the start's task fails. */
function breakStarts({ labs }: Stage): void {
  const serve = labs.serve.bind(labs);
  labs.serve = (via, request, runner) => {
    const [, node, vmid] = /nodes\/(pve[23])\/\w+\/(\d+)\/status\/start/.exec(request.path) ?? [];
    if (node !== undefined) labs.of(node).editConfig(Number(vmid), (text) => text.replace('vmbr0', 'vmbr9'));
    return serve(via, request, runner);
  };
}

function repairCopy({ lab }: Stage): void {
  lab.editConfig(1_000_101, (text) => text.replace('vmbr9', 'vmbr0'));
}

const ONE_TARGET = { failover: 'maxAttempts: 1' };
const FAILOVER = [
  'cron',
  'kill pve1',
  'cron 3',
  'run failover web --confirm-off pve1',
  'expect error of web',
];
const FAILED = [breakStarts, ...FAILOVER];
const RETURN = ['revive pve1', 'wait 40s', 'cron 2'];
const RECOVERED = ['expect running web on pve1', 'expect onboot 101 on', 'cron', 'expect exit 0'];
const UNREAD = 'always /GET .nodes.pve2.tasks/ answers 500 got timeout';

const RECOVERS: Readonly<Record<string, readonly [Home, readonly StoryStep[]]>> = {
  'after an automatic failover': [
    AUTOMATIC,
    [breakStarts, 'cron', 'kill pve1', 'cron 4', 'expect nothing runs of web'],
  ],
  'after refused start requests': [
    {},
    ['always /POST .nodes.pve[23].*status.start/ answers 500 no', ...FAILOVER],
  ],
  'whose onboot a root shell has cleared': [{ more: 'shell: { ssh: { user: root } }' }, FAILED],
  'whose device the targets lack': [
    {
      config: { dev0: '/dev/ttyUSB0' },
      world: { nodes: ['pve1', { name: 'pve2', paths: [] }, { name: 'pve3', paths: [] }] },
    },
    FAILOVER,
  ],
  'after the state was lost': [{}, [...FAILED, 'wipe state']],
  'after the error was acknowledged': [ONE_TARGET, [...FAILED, 'run ack web', 'cron 2']],
  'although a job has backed up its copy': [ONE_TARGET, [...FAILED, 'back up 1000101 on nas']],
};
for (const [when, [home, steps]] of Object.entries(RECOVERS))
  test(`an original starts ${when}`, () => playHome(home, [...steps, ...RETURN, ...RECOVERED]));

for (const kind of KINDS)
  test(`an original starts, and its unused copies are deleted without a loss (${kind})`, () =>
    playHome({ kind }, [
      ...FAILED,
      ...RETURN,
      ...RECOVERED,
      'cron 2',
      'expect 1 mails of /never ran/',
      'expect audit web by-hand',
      'run backup web',
      'run cleanup web --now --yes web',
      'expect copies web 1',
    ]));

test('an original that its owner has started keeps running', () =>
  playHome({}, [
    ...FAILED,
    'revive pve1',
    'wait 40s',
    'start 101 by hand',
    'wait 20s',
    'cron 2',
    'expect 0 calls of /101.status.stop/',
    ...RECOVERED,
  ]));

for (const [what, begin, end] of [
  ['the task log cannot be read', UNREAD, 'no faults'],
  ['the node of the copy is down', 'kill pve2', 'revive pve2'],
  ['ProxWarden is paused', 'run pause --reason test', 'run unpause'],
] as const)
  test(`an original waits while ${what}`, () =>
    playHome(ONE_TARGET, [
      ...FAILED,
      begin,
      ...RETURN,
      'expect nothing runs of web',
      end,
      'wait 40s',
      'cron 2',
      ...RECOVERED,
    ]));

const RAN = [repairCopy, 'start 1000101 by hand', 'wait 5m', 'crash 1000101'];
const STAYS_STOPPED: Readonly<Record<string, readonly StoryStep[]>> = {
  'the copy has run': RAN,
  'the task log has rotated': ['task log of pve2 rotates', 'task log of pve2 rotates'],
  'the copy has run, and was then restored from its own backup': [
    ...RAN,
    'back up 1000101 on nas',
    async (stage) => {
      const fields = ['vmid=1000101', 'restore=1', 'force=1', `ostemplate=${stage.backup(1_000_101, 1)}`];
      await stage.run(stage.lab.admin('POST', '/nodes/pve2/lxc', fields));
    },
  ],
};
for (const [why, steps] of Object.entries(STAYS_STOPPED))
  test(`an original stays stopped if ${why}`, () =>
    playHome(ONE_TARGET, [
      ...FAILED,
      ...steps,
      ...RETURN,
      'expect nothing runs of web',
      'expect onboot 101 off',
    ]));

const SEEN_WITHOUT_TASK = [repairCopy, 'wait 1m', 'start 1000101 without a task', 'cron'];
const NO_NOTES = 'always /PUT .nodes.pve2.*1000101.config/ answers 500 busy';
for (const [who, before, after] of [
  ['this host', [], []],
  ['this host, which cannot write its notes', [NO_NOTES], []],
  ['a host that has lost its state', [], ['wipe state']],
  ['another host', [], ['as b']],
  ['another host, during a pause', ['run pause --reason test'], ['as b']],
  ['another host, after a write that was repeated', [NO_NOTES], ['no faults', 'cron', 'as b']],
] as const)
  for (const kind of KINDS)
    test(`a copy (${kind}) that was seen running without a task stays the current one for ${who}`, () =>
      playHome({ ...ONE_TARGET, kind }, [
        ...FAILED,
        ...before,
        ...SEEN_WITHOUT_TASK,
        'crash 1000101',
        ...after,
        ...RETURN,
        'cron',
        'expect 0 calls of /pve1.*101.status.start/',
        'expect onboot 101 off',
        'expect 0 mails of /never ran/',
      ]));

test('the line of such a copy voids the proof of releases that ignore `ran`', () =>
  playHome(ONE_TARGET, [
    ...FAILED,
    ...SEEN_WITHOUT_TASK,
    'expect notes of guest 1000101 /phase=live .*ran=yes/',
  ]));

test('the task log of a copy is read once, and an ordinary copy’s notes stay as they are', () =>
  playHome(AUTOMATIC, [
    'cron',
    'kill pve1',
    'cron 5',
    'expect running web on pve2',
    'expect at most 9999 reads',
    'cron 3',
    'expect no reads of /tasks.*vmid=1000101/',
    'expect notes of guest 1000101 /^(?!.*ran=yes)/',
  ]));

for (const stop of ['stop 101 by hand', 'crash 101'])
  test(`the move of a stopped guest stands (${stop})`, () =>
    playHome({ config: { onboot: '0' } }, [
      'cron',
      stop,
      'run failover web --planned',
      'expect exit 0',
      'wait 2h',
      'cron',
      'expect 0 mails of /never ran/',
    ]));

for (const calls of [1, 3, 5, 6])
  test(`an original starts although the run is killed after ${calls} calls`, () =>
    playHome(ONE_TARGET, [
      ...FAILED,
      'revive pve1',
      'wait 40s',
      `doom ${calls} calls`,
      'cron',
      'expect exit killed',
      'cron 3',
      ...RECOVERED,
    ]));

const BOTH = ['cron on pve1 pve2, 3 times', 'join'];
for (const [folder, before, failover, after] of [
  ['standalone-dies', ['cron'], ['cron 3', 'run fence confirm attic/pve1', 'cron'], ['cron 3']],
  ['mutual-plain', BOTH, [...BOTH, 'as pve2', 'run fence confirm pve1', 'cron'], BOTH],
  ['standby-tested', ['cron 2', 'run drill web', 'wait 5m'], ['cron 3'], ['cron 3']],
] as const)
  test(`an original starts in the setup of ${folder}`, () => {
    const scenario = loadScenario(folder);
    const world = scenario.world;
    return playSteps(new Stage(world, { inventory: scenario.inventory }), [
      ...before,
      breakStarts,
      'kill pve1',
      ...failover,
      'expect nothing runs of web',
      'revive pve1',
      ...after,
      'expect running web on pve1',
    ]);
  });

test('a copy that has served without a task is started again by its node of a mutual pair', () => {
  const { world, inventory } = loadScenario('mutual-plain');
  return playSteps(new Stage(world, { inventory }), [
    ...BOTH,
    breakStarts,
    'kill pve1',
    ...BOTH,
    'as pve2',
    'run fence confirm pve1',
    'cron',
    'expect nothing runs of web',
    ({ labs }) => labs.of('pve2').editConfig(10_000_101, (text) => text.replace('vmbr9', 'vmbr0')),
    'wait 1m',
    ({ labs }) => void Reflect.deleteProperty(labs, 'serve'),
    'start 10000101 without a task',
    'cron',
    'crash 10000101',
    'revive pve1',
    ...BOTH,
    ...BOTH,
    'expect running web on pve2',
  ]);
});

/** Host b polls while the copy's line is live. The proof expires, and its repetition finds the address in use. */
function pollDuringTakeover(stage: Stage): void {
  const { labs, network, clock } = stage;
  const serve = labs.serve.bind(labs);
  labs.serve = async (via, request, runner) => {
    const response = await serve(via, request, runner);
    if (request.method !== 'PUT' || !decodeURIComponent(request.body).includes('phase=live')) return response;
    labs.serve = serve;
    stage.who = 'b';
    stage.background(['check-and-failover']);
    await clock.sleep(11_000);
    network.forced.set('10.0.0.101:80', 'ok');
    stage.later(3_000, () => Promise.resolve(network.forced.clear()));
    // The move of a stopped guest has no second proof, and is withdrawn only if this write fails.
    return decodeURIComponent(request.body).includes('stopped=') ? { ...response, status: 500 } : response;
  };
}

for (const isStopped of [false, true])
  test(`another host does not record the withdrawn copy of a ${isStopped ? 'stopped' : 'running'} guest`, () =>
    playHome({ ...AUTOMATIC, failover: 'auto: true, maxAttempts: 1' }, [
      'as b',
      'cron',
      'as a',
      ...(isStopped ? ['stop 101 by hand'] : []),
      pollDuringTakeover,
      'run failover web --planned --yes',
      'join',
      'wait 10s',
      'expect no vmid 1000101',
      ...(isStopped ? ['start 101 by hand'] : []),
      'as b',
      'cron 2',
      'kill pve1',
      'cron 5',
      'expect answers web',
    ]));
