/** What a failed attempt means for the next one: its target, its source, its vmid, its plan and its cooldown. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openState } from '../../../lib/state/store.ts';
import { AUTOMATIC, KINDS, playHome, playSteps, type StoryStep } from '../../support/harness/one-guest.ts';
import { loadScenario } from '../../support/harness/scenario.ts';
import { Stage } from '../../support/harness/stage.ts';
import { WorldFile } from '../../support/harness/world.ts';

/** Asserts the nodes that were asked to restore a copy, in order. Standbys and test copies do not count. */
function restoredOn(...nodes: string[]): StoryStep {
  const restore = /^POST \/nodes\/(\w+)\/(?:lxc|qemu) (?!.*vmid=999)/;
  return ({ labs }) =>
    assert.deepEqual(
      labs.calls.flatMap((call) => restore.exec(call)?.[1] ?? []),
      nodes,
    );
}

const ONE_AT_A_TIME = { failover: 'maxAttempts: 1' };
const MOVE = 'run failover web --planned --yes';

for (const [what, fault] of [
  ['restore', 'each restore of 101 on pve2 fails with bad disk'],
  ['start', 'each start of 101 on pve2 fails with no device'],
  ['service', 'break web on pve2'],
] as const)
  test(`a target on which the ${what} has failed is tried last`, () =>
    playHome(ONE_AT_A_TIME, [
      'cron',
      fault,
      MOVE,
      'run ack web',
      MOVE,
      'expect exit 0',
      restoredOn('pve2', 'pve3'),
    ]));

test('targets that all fail take turns', () =>
  playHome(ONE_AT_A_TIME, [
    'cron',
    'each restore of 101 fails with bad disk',
    MOVE,
    MOVE,
    MOVE,
    restoredOn('pve2', 'pve3', 'pve2'),
  ]));

test('a target gets its place back some hours after its failure', () =>
  playHome(ONE_AT_A_TIME, [
    'cron',
    'each restore of 101 fails with bad disk',
    MOVE,
    'tasks well',
    'wait 4h',
    'cron',
    MOVE,
    restoredOn('pve2', 'pve2'),
  ]));

/** The nodes keep each other's backups, so a move can try only one target. */
function playWithKeepers(nodes: readonly string[], steps: readonly StoryStep[]): Promise<void> {
  const { world, inventory } = loadScenario('keeper-failover');
  const [local, disks, own] = world.storages;
  assert.ok(local && disks && own);
  const storages = nodes.map((node) => ({ ...own, id: `proxwarden-${node}`, nodes: [node] }));
  const edited = inventory
    .replace('nodes: [pve1, pve2]', `nodes: [${nodes.join(', ')}]`)
    .replace('proxwarden-pve1, proxwarden-pve2', storages.map(({ id }) => id).join(', '))
    .replace('restoreStorage:', 'auto: true, restoreStorage:');
  const file = { ...world, nodes: WorldFile.parse({ nodes }).nodes, storages: [local, disks, ...storages] };
  return playSteps(new Stage(file, { inventory: edited }), ['as pve1', 'cron 2', 'join', ...steps]);
}

const STARTS_FAIL = ['each start of 101 on pve2 fails with no device', 'break web on pve1'];

test('without a NAS, the repeated move takes another target', () =>
  playWithKeepers(
    ['pve1', 'pve2', 'pve3'],
    [...STARTS_FAIL, 'cron 13', 'expect running web on pve3', restoredOn('pve2', 'pve3')],
  ));

test('without a NAS, the repeated move takes the only target again', () =>
  playWithKeepers(
    ['pve1', 'pve2'],
    [
      ...STARTS_FAIL,
      'cron 7',
      'tasks well',
      'cron 6',
      'expect running web on pve2',
      restoredOn('pve2', 'pve2'),
    ],
  ));

const STANDBY = { ...AUTOMATIC, entry: "standby: { node: pve2 }, checks: [http: 'http://10.0.0.101/']" };
const TWO_NODES = { nodes: ['pve1', 'pve2'], qdevice: true, drills: true };
const ON_TWO_NODES = { ...STANDBY, world: TWO_NODES };
const HAS_STANDBY = ['cron 2', 'join', 'expect vmid 999100101 on pve2'];
const REPLACED = [
  ...HAS_STANDBY,
  'new data disk in pve2',
  'kill pve1',
  'cron 4',
  'expect answers web',
  restoredOn('pve2'),
];

for (const kind of KINDS)
  test(`a standby on the only target that does not start is replaced by the backup (${kind})`, () =>
    playHome({ ...ON_TWO_NODES, kind }, REPLACED));

test('a standby that does not start is replaced by the backup, although only one node may be tried', () =>
  playHome({ ...STANDBY, failover: 'auto: true, maxAttempts: 1', world: { drills: true } }, REPLACED));

test('a standby on the only target whose service is late keeps running', () =>
  playHome(ON_TWO_NODES, [
    ...HAS_STANDBY,
    'break web on pve2',
    'kill pve1',
    'cron 5',
    'expect running web on pve2',
    restoredOn(),
  ]));

test('a dry run names the unused copy that the move deletes', () =>
  playHome({ ...AUTOMATIC, failover: 'auto: true, maxAttempts: 1' }, [
    'cron',
    ...STARTS_FAIL,
    'cron 7',
    'tasks well',
    'expect vmid 1000101 on pve2',
    'run failover web --to pve3 --dry-run',
    'expect not said /delete/',
    'run failover web --to pve2 --dry-run',
    'expect said /delete CT 1000101 on pve2/',
    'run failover web --plan PLAN',
    'expect exit 0',
    'expect no vmid 1000101',
  ]));

function playInPair(steps: readonly StoryStep[]): Promise<void> {
  const { world, inventory } = loadScenario('mutual-service-fails');
  return playSteps(new Stage(world, { inventory }), [...polls(1), ...steps]);
}

function polls(times: number, nodes = 'pve1 pve2'): string[] {
  return [`cron on ${nodes}, ${times} times`, 'join'];
}

/** Makes each start of a copy on pve2 fail, or ends that. */
function startsOnPve2(fail: boolean): StoryStep {
  return ({ labs }) =>
    labs
      .of('pve2')
      .failTasks(
        ({ type, id }) => (fail && type === 'vzstart' && id !== '102' ? { error: 'no device' } : undefined),
        fail ? undefined : () => undefined,
      );
}

test('a move between stand-alone nodes keeps its vmid although it deletes an unused copy', () =>
  playInPair([
    startsOnPve2(true),
    'break web on pve1',
    ...polls(8),
    'expect copies web 2',
    startsOnPve2(false),
    'on pve1: run failover web --yes',
    'expect exit 0',
    'expect running web on pve2',
    'expect copies web 2',
  ]));

const ATTEMPT = [
  startsOnPve2(true),
  'kill pve1',
  ...polls(3, 'pve2'),
  'on pve2: run failover --node pve1 --confirm-off pve1 --yes',
  'expect copies web 2',
];

function cooldownOn(node: string, isExpected: boolean): StoryStep {
  return (stage) => {
    const { containers } = openState(stage.stateOf(node), { clock: stage.clock }).read();
    assert.equal(containers['web']?.lastFailoverAt !== null, isExpected);
  };
}

test('in a mutual pair, an attempt starts no cooldown', () =>
  playInPair([
    ...ATTEMPT,
    'revive pve1',
    ...polls(5),
    'expect running web on pve1',
    cooldownOn('pve1', false),
    cooldownOn('pve2', false),
  ]));

test('in a mutual pair, a copy that starts late starts the cooldown of both instances', () =>
  playInPair([
    ...ATTEMPT,
    startsOnPve2(false),
    ...polls(4, 'pve2'),
    'revive pve1',
    ...polls(3),
    'expect running web on pve2',
    cooldownOn('pve1', true),
    cooldownOn('pve2', true),
  ]));
