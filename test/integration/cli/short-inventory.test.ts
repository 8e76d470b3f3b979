/** A short inventory that an owner has written works at the first try, or the output says what to do. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import type { Io } from '../../../lib/cli/terminal/io.ts';
import { withBlocks } from '../../support/harness/inventory.ts';
import { playSteps, type StoryStep } from '../../support/harness/one-guest.ts';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';

const INVENTORY = `cluster: home
api: $three-nodes
defaults: { backup: { storage: nas }, failover: { auto: true, restoreStorage: local } }
guests:
  web: { vmid: 101, nodes: [pve2, pve3], checks: [tcp:10.0.0.101:80] }
`;
const TWO = INVENTORY.replace('three', 'two').replace('pve3', 'pve1');
const PLUGS = `${INVENTORY}nodes: $plugs\n`;
const FAST = INVENTORY.replace('defaults: {', 'defaults: { interval: 10s,');
const MANUAL = INVENTORY.replace('auto: true', 'auto: false');

function story(title: string, inventory: string, steps: readonly StoryStep[]): void {
  const world = WorldFile.parse({
    nodes: ['pve1', 'pve2', ...(inventory.includes('$two') ? [] : ['pve3'])],
    containers: [{ vmid: 101, name: 'web', node: 'pve1', serves: ['tcp 10.0.0.101:80'] }],
    backups: ['4h', '5h'].map((age) => ({ vmid: 101, age })),
  });
  test(title, () =>
    playSteps(new Stage(world, { inventory: withBlocks(inventory) }), ['default output', ...steps]),
  );
}

/** Runs a command with these properties of a terminal, and returns its standard output. */
async function outputOf(stage: Stage, line: string, io: Partial<Io> = {}): Promise<string> {
  const { program } = stage;
  const out: string[] = [];
  stage.program = (start) =>
    program({ ...start, io: { ...start.io, ...io, out: (text) => void out.push(text) } });
  await carryOut(stage, `run ${line}`);
  stage.program = program;
  return out.join('\n');
}

function atTerminal(line: string): StoryStep {
  return async (stage) => void (await outputOf(stage, line, { tty: true }));
}

const OUTAGE = ['cron 2', 'kill pve1', 'cron 5', 'expect nothing runs of web'];
const RECOVER = 'run failover --node pve1 --confirm-off pve1 --yes';

for (const nodes of ['{}', '{ pve1: {} }', '{ pve2: { fence: [] } }'])
  for (const confirm of [RECOVER, 'run fence confirm pve1'])
    story(`with nodes: ${nodes}, a failed node waits until you ${confirm}`, `${INVENTORY}nodes: ${nodes}`, [
      ...OUTAGE,
      confirm,
      'cron 1',
      'expect running web on pve2',
    ]);

for (const list of ['[]', '[pve]'])
  story(`fence: ${list} accepts no confirmation`, `${INVENTORY}nodes: { pve1: { fence: ${list} } }`, [
    'run validate',
    'expect said /no failover from pve1/',
    ...OUTAGE,
    RECOVER,
    'expect nothing runs of web',
  ]);

story('with two nodes, the advice leads on to the failover', TWO, [
  ...OUTAGE,
  'run status',
  'expect said /pvecm expected 1.*proxwarden failover --node pve1/',
  'pvecm expected 1 on pve2',
  RECOVER,
  'expect running web on pve2',
]);

story('plugs on two nodes promise no automatic failover', `${TWO}nodes:\n  pve1: $plug\n  pve2: $plug\n`, [
  'run validate',
  'expect said /node fails for 2 min: an alert.*QDevice/',
  'run fence test',
  'expect exit 0',
  'expect said /is not automatic/',
]);

for (const [inventory, text] of [
  [FAST, 'service fails for 2 min: a restart, then a backup and restore'],
  [FAST, 'node fails for 2 min: an alert, and a failover once you confirm'],
  [MANUAL, 'service fails for 2 min: only an alert'],
  [PLUGS, 'node fails for 2 min: fencing'],
  [`${INVENTORY}nodes:\n  pve2: $plug\n`, 'for pve2, fencing.*otherwise an alert'],
] as const)
  story(`validate shows "${text}"`, inventory, [
    'run validate',
    'expect exit 0',
    `expect said /${text}/`,
    `expect ${[FAST, MANUAL].includes(inventory) ? 'not ' : ''}said /no grace period/`,
  ]);

story('a failure that is not counted names the next one that is', INVENTORY, [
  'cron 2',
  'break web',
  'wait 1m',
  'run check --count',
  'expect not said /not counted/',
  'wait 5s',
  atTerminal('check-and-failover'),
  'expect said /not counted/',
  'run check --count',
  'expect said /next one counts in 2\\d s/',
  'expect failures web 1',
  'wait 25s',
  'run check --count',
  'expect failures web 2',
]);

for (const quiet of ['', ' --quiet'])
  story(`the counts of --for${quiet}`, FAST, [
    'cron 1',
    'break web',
    `cron 1 --for 55s${quiet}`,
    'expect said /unhealthy .1 of 3/',
    ...[2, 3].map((count) => `expect ${quiet === '' ? '' : 'not '}said /web: unhealthy .${count} of 3/`),
    'expect not said /web: unhealthy .4/',
  ]);

story('a terminal names failover.auto for a failed service', MANUAL, [
  'cron 1',
  'break web',
  'cron 4',
  ...['check-and-failover', 'status'].flatMap((line) => [
    atTerminal(line),
    'expect said /failover.auto: true/',
  ]),
]);

story('backup names what exceeds keep, and deletes nothing', INVENTORY.replace('nas', 'nas, keep: 1'), [
  'run backup web',
  'expect not said /prune/',
  'wait 1h',
  'run backup web',
  'expect said /exceeded by nas:.*backup prune web/',
  'expect 4 archives of 101 on nas',
  'run backup prune web',
  'expect 3 archives of 101 on nas',
]);

const MOVE = 'run failover web --planned --yes';

story('a guest that a failed move has left stopped is not healthy', INVENTORY, [
  'cron 2',
  'always /POST .*status.start/ answers 403 Permission check failed',
  MOVE,
  'expect nothing runs of web',
  'expect health web inconclusive',
  'expect exit 5',
]);

story('after a rollback, a guest is healthy only once it is polled', INVENTORY, [
  'cron 2',
  'always /POST .*vzdump/ answers 403 Permission check failed',
  MOVE,
  'expect health web inconclusive',
  'wait 20s',
  'run check',
  'expect health web healthy',
  'no faults',
  MOVE,
  'expect health web healthy',
]);

for (const status of [403, 501])
  story(`no guest is stopped if extractconfig responds with ${status}`, INVENTORY, [
    'cron 1',
    `always /extractconfig/ answers ${status} Method 'GET /extractconfig' not implemented`,
    MOVE,
    'expect exit 4',
    'expect not said /upgrade/',
    'expect no calls',
  ]);

story('an unreadable archive blocks no move', INVENTORY, [
  'cron 1',
  'always /extractconfig/ answers 500 archive contains no configuration file',
  'before /POST .*vzdump/: no faults',
  MOVE,
  'expect running web on pve2',
]);

story('a restored copy without notes blames no other host', INVENTORY, [
  'cron 1',
  ({ labs }) => {
    const serve = labs.serve.bind(labs);
    labs.serve = (node, request, ...rest) =>
      serve(
        node,
        request.path.endsWith('/lxc')
          ? { ...request, body: request.body.replace(/description=[^&]*/, 'description=x') }
          : request,
        ...rest,
      );
  },
  MOVE,
  'expect said /lacks the notes/',
  'expect not said /another ProxWarden host/',
]);

for (const [inventory, line, text] of [
  [INVENTORY.replace('nas', 'nas, keep: 7d'), 'validate', 'write keep: . daily: 7 .'],
  [INVENTORY.replace('web: {', '- { name: web,'), 'validate', 'guests: . web: . vmid: 101'],
  [INVENTORY, 'backup restore 101 nas:a', 'proxwarden restore web --backup nas:a'],
] as const)
  story(`${line} shows "${text}"`, inventory, [`run ${line}`, 'expect exit 2', `expect said /${text}/`]);

story('each backup has one line in 80 columns', INVENTORY, [
  async (stage) =>
    assert.match(
      await outputOf(stage, 'backup list', { columns: 80 }),
      /^.*USE\n.{60,77}yes\n.{60,75}older$/,
    ),
  'wait 2d',
  async (stage) =>
    assert.match(
      await outputOf(stage, 'backup list', { columns: 80 }),
      /^.*USE\n(.{55,74}no \[\d]\n){2}\[1] /,
    ),
]);

story(
  'an outage right after a failover has its own downtime',
  PLUGS.replace('auto: true', 'auto: true, restart: 0, cooldown: 0s'),
  [
    'cron 2',
    'break web on pve1',
    'cron 3',
    'expect running web on pve2',
    'break web on pve2',
    'cron 7',
    'expect running web on pve3',
    async (stage) => {
      const downtimes = z
        .array(z.object({ outageMs: z.number().nullable() }))
        .parse(JSON.parse(await outputOf(stage, 'history --json')))
        .flatMap(({ outageMs }) => outageMs ?? []);
      const Outage = z.object({ since: z.number(), until: z.number() });
      const { containers } = z
        .object({ containers: z.array(z.object({ outages: z.array(Outage) })) })
        .parse(JSON.parse(await outputOf(stage, 'report --json')));
      assert.deepEqual(
        downtimes.map((ms) => Math.floor(ms / 60_000)),
        [2, 2],
      );
      assert.deepEqual(
        containers[0]?.outages.map(({ since, until }) => until - since),
        downtimes,
      );
    },
  ],
);
