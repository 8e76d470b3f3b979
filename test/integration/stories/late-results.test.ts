/** Slow nodes during a recovery and a failback: no false alert, no lost queue, and no stop without a start. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openState } from '../../../lib/state/store.ts';
import type { Stage } from '../../scenarios/harness/stage.ts';
import { playHome, type Home, type StoryStep } from './one-guest.ts';

/** Small guests on pve1 beside web, which is restored first and takes `minutes`. */
function homeWith(names: readonly string[], minutes = 0, nodes = ['pve1', 'pve2']): Home {
  const guests = names.map((name, n) => ({ name, vmid: 102 + n, host: `10.0.0.${102 + n}` }));
  const containers = guests.map(({ name, vmid, host }) => ({
    name,
    vmid,
    node: 'pve1',
    usedMiB: 1,
    serves: [`http ${host}:80`],
  }));
  const entries = guests.map(
    ({ name, vmid, host }) =>
      `  ${name}: { vmid: ${vmid}, priority: 900, nodes: [pve2], checks: [http: 'http://${host}/'] }`,
  );
  const backups = [101, ...guests.map(({ vmid }) => vmid)].map((vmid) => ({ vmid, age: '1h' }));
  return {
    world: {
      nodes,
      containers,
      backups,
      ...(minutes === 0 ? {} : { throughputMiB: WEB_MIB / 60 / minutes }),
    },
    more: `${entries.join('\n')}\nlimits: { restoresPerNode: 1 }\nshell: { ssh: { user: root } }`,
  };
}
const WEB_MIB = 100;

const ALONE = ['cron', 'kill pve1', 'wait 20s', 'pvecm expected 1 on pve2', 'cron 3'];
const REQUEST = 'run failover --node pve1 --confirm-off pve1';
const QUORUM_TIMES_OUT = '9999 times /ha.status.current/ waits 20s';
const NO_QUORUM = 'expect 0 mails of /no quorum|pvecm|none of its nodes|cannot monitor/';

test('a quorum that is unknown for three minutes causes no alert, and keeps the queue', () =>
  playHome(homeWith(['dns', 'wiki'], 2), [
    ...ALONE,
    `${REQUEST} &`,
    'wait 1m',
    QUORUM_TIMES_OUT,
    'cron 3',
    'expect 0 calls of /POST .*status.start/',
    'no faults',
    'cron 3',
    'join',
    ...['web', 'dns', 'wiki'].map((name) => `expect running ${name} on pve2`),
    NO_QUORUM,
  ]));

test('a slow poll does not blame the failover that began during it', () =>
  playHome(homeWith([], 2), [
    ...ALONE,
    '1 times /storage.nas.content/ waits 9s',
    '2 times /cluster.resources/ waits 8s',
    'run check-and-failover &',
    'wait 1s',
    'as b',
    `${REQUEST} &`,
    'join',
    'expect running web on pve2',
    'expect 0 mails of /pct destroy|being created/',
  ]));

test('a sign of life counts if the node is silent again when the slow poll ends', () =>
  playHome(homeWith([], 0, ['pve1', 'pve2', 'pve3']), [
    'cron',
    'kill pve1',
    'cron 3',
    'run fence confirm pve1',
    'wait 1m',
    'break web',
    'link of pve1 cut',
    'revive pve1',
    'wait 2s',
    'after /storage.nas.content/: kill pve1',
    '1 times /storage.nas.content/ waits 9s',
    'run check-and-failover',
    (stage) => {
      const { lastSeenOnline, fenceConfirmed } = stateOf(stage);
      assert.ok((lastSeenOnline['home/pve1'] ?? 0) > (fenceConfirmed['home/pve1']?.at ?? 0));
    },
  ]));

const stateOf = (stage: Stage) => openState(stage.stateOf(stage.who), stage).read();

/** Each node's API works on three calls at a time, each for `ms`. */
function busy(ms: number): StoryStep {
  return ({ labs, clock }) => {
    const serve = labs.serve.bind(labs);
    const freeAt = new Map<string, number[]>();
    labs.serve = async (node, request, runner) => {
      const [first = 0, ...others] = freeAt.get(node) ?? [0, 0, 0];
      const doneAt = Math.max(first, clock.now()) + ms;
      freeAt.set(
        node,
        [...others, doneAt].toSorted((a, b) => a - b),
      );
      await clock.sleep(doneAt - clock.now());
      return serve(node, request, runner);
    };
  };
}

const FAILED_OVER = ['cron', 'kill pve1', 'cron 3', REQUEST, 'revive pve1', 'wait 1m', 'cron 2'];
const OTHERS = ['a', 'b', 'c', 'd', 'e'];

const BUSY: Readonly<Record<string, StoryStep>> = {
  'calls wait for a worker': busy(1_200),
  'each call takes 2.5 s': '9999 times /./ waits 2500ms',
};
for (const [what, slowDown] of Object.entries(BUSY))
  test(`a failback succeeds beside many other copies if ${what}`, () =>
    playHome(homeWith(OTHERS, 0, ['pve1', 'pve2', 'pve3']), [
      ...FAILED_OVER,
      slowDown,
      'run failback web --yes',
      'expect exit 0',
      'expect running web on pve1',
    ]));

test('a planned move is refused before the stop if only the start would be too slow', () =>
  playHome(homeWith([], 0, ['pve1', 'pve2', 'pve3']), [
    'cron',
    '9999 times /lxc.\\d+.(config|status.current)|pve\\d.tasks/ waits 3500ms',
    'run failover web --planned --to pve2 --yes',
    'expect 0 calls of /status.(shutdown|stop)/',
    'expect said /to report their guests/',
    'expect running web on pve1',
  ]));
