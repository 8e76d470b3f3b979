/** `status` and `decide` promise only what will happen, their advice helps, and a normal setup needs no action. */

import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as z from 'zod';
import { AUTOMATIC, playHome, type StoryStep } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

const Status = z.object({
  needs: z.array(z.object({ title: z.string(), text: z.string() })),
  nodes: z.array(z.object({ node: z.string(), detail: z.string() })),
});

async function statusOf(stage: Stage): Promise<z.infer<typeof Status>> {
  return Status.parse(await stage.json(['status']));
}

/** Runs a command in an operator's shell. */
function typed(line: string): StoryStep {
  return async (stage) => {
    const { program } = stage;
    stage.program = (start) =>
      program({ ...start, runtime: { ...start.runtime, env: { ...start.runtime.env, TERM: 'xterm' } } });
    await stage.command(line.split(' '));
    stage.program = program;
  };
}

const FAST = { ...AUTOMATIC, entry: "interval: 10s, checks: [http: 'http://10.0.0.101/']" };
const COUNT = ['wait 1m', typed('check --count')];

for (const line of ['check', 'check --count'])
  test(`after "${line}", an outdated status advises the command that renews it`, () =>
    playHome({}, [
      typed(line),
      'wait 10m',
      'run status',
      'expect exit 5',
      (stage) => assert.equal(/outdated[^`]*`proxwarden ([^`]+)`/.exec(stage.log.recent())?.[1], line),
      typed(line),
      'run status',
      'expect exit 0',
    ]));

for (const [schedule, before, predicts] of [
  ['there is no job', [typed('check-and-failover')], false],
  ['the job has stopped', ['cron', 'wait 10m'], false],
  ['the job runs', ['cron'], true],
] as const)
  test(`after a manual count, status ${predicts ? 'predicts' : 'predicts nothing'} if ${schedule}`, () => {
    const said = `expect ${predicts ? '' : 'not '}said`;
    return playHome(FAST, [
      ...before,
      'break web',
      ...COUNT,
      'run status --json',
      `${said} /; next: /`,
      ...(predicts ? [] : ['expect not said /"ifNodeDies": "automatic"/']),
      'fix web',
      ...COUNT,
      'kill pve1',
      ...(predicts ? ['cron'] : []),
      'wait 30s',
      typed('check --count'),
      'run status',
      'expect said /the grace period of web ends/',
      `${said} /→ wait/`,
      'cron',
      'run status --json',
      'expect said /; next: /',
    ]);
  });

for (const [wait, before] of [
  ['the grace period', ['break web']],
  [
    'the wait after a start',
    ['stop 101 by hand', 'break web', 'start 101 by hand', ...Array.from({ length: 11 }, () => COUNT).flat()],
  ],
] as const)
  test(`decide names check once ${wait} is over`, () =>
    playHome(FAST, [
      typed('check --count'),
      'wait 1h',
      typed('check --count'),
      ...before,
      ...[1, 2, 3].flatMap(() => ['wait 50s', typed('check --count')]),
      'run decide',
      'expect said / left/',
      'expect not said /proxwarden check/',
      'wait 110s',
      'run decide',
      'expect not said / left/',
      'expect said /proxwarden check/',
      typed('check'),
      'run decide',
      'expect exit 3',
    ]));

const NIGHTLY = { jobs: [{ id: 'nightly', storage: 'nas' }] };
const DAY = ['cron', 'wait 12h', 'back up 101 on nas', 'cron', 'wait 12h', 'cron 20'];

for (const [fences, more] of [
  ['no fence', 'nodes: {}'],
  ['a manual fence', ''],
] as const)
  test(`automatic failover with ${fences} requires no action until the backup is too old`, () =>
    playHome({ failover: 'auto: true', more, world: NIGHTLY }, [
      ...DAY,
      async (stage) => assert.deepEqual((await statusOf(stage)).needs, []),
      'expect no mail',
      'expect page ok',
      'wait 2d',
      'cron 20',
      async (stage) => {
        const { needs } = await statusOf(stage);
        assert.deepEqual(
          needs.map(({ text }) => /backup/.test(text)),
          [true],
        );
      },
    ]));

test('the prediction is renewed after a reboot, once the node has had time to settle', () =>
  playHome({ ...AUTOMATIC, world: NIGHTLY }, [
    ...DAY.slice(0, -1),
    'cron 2',
    'kill pve3',
    'cron 2',
    'revive pve3',
    'cron 5',
    'run status',
    'expect said /not checked since pve3 returned/',
    'wait 12m',
    'cron 2',
    'run status',
    'expect said /1 of 1 guest is protected/',
  ]));

test('a plug that does not respond still requires action', () =>
  playHome({ ...AUTOMATIC, world: NIGHTLY }, [
    'plugs silent',
    ...DAY,
    async (stage) => assert.ok((await statusOf(stage)).needs.some(({ title }) => /fence device/.test(title))),
  ]));

for (const [cause, steps, runs] of [
  ['its service has failed', ['break web', 'run check'], true],
  ['it has crashed', ['crash 101', 'wait 20s', 'run check'], false],
  ['its move was interrupted', ['after /POST .*vzdump/: runner dies', 'run failover web --planned'], false],
] as const)
  test(`status ${runs ? 'says' : 'does not say'} that a node runs a guest if ${cause}`, () =>
    playHome({}, [
      'run check',
      ...steps,
      async (stage) => {
        const { nodes } = await statusOf(stage);
        assert.equal(nodes.find(({ node }) => node === 'pve1')?.detail, runs ? 'runs web' : 'has web');
      },
    ]));

test('status promises no failover that a lost vote prevents, and shows what `audit` has found', () =>
  playHome(AUTOMATIC, [
    'cron',
    'run audit',
    'run status',
    'expect said /1 of 1 guest is protected[^]*loses up to/',
    'kill pve3',
    'cron 2',
    'run status',
    'expect said /not checked since pve3 went offline/',
    'expect not said /is protected|loses up to/',
    'run audit',
    'run status',
    'expect said /web cannot fail over/',
  ]));

test('the review of a change names each guest that it leaves unprotected, and no other', () => {
  const review =
    (from: string, to: string): StoryStep =>
    async (stage) => {
      const change = join(stage.folder, 'change');
      cpSync(join(stage.folder, 'inventory'), change, { recursive: true });
      const text = readFileSync(join(change, 'home.yaml'), 'utf8');
      assert.ok(text.includes(from));
      writeFileSync(join(change, 'home.yaml'), text.replace(from, to));
      await stage.command(['audit', '--with', change]);
    };
  const mistyped = [
    review('vmid: 101', 'vmid: 110'),
    'expect said /web would not be protected/',
    'expect exit 3',
  ];
  return playHome(AUTOMATIC, [
    'cron',
    ...mistyped,
    'run failover web --planned',
    ...mistyped,
    review('vmid: 101', 'priority: 7, vmid: 101'),
    'expect said /does not affect/',
    'expect exit 0',
  ]);
});
