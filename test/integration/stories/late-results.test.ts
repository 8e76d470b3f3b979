/** Slow nodes during a recovery and a failback: no false alert, no lost queue, and no stop without a start. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openState } from '../../../lib/state/store.ts';
import { playHome, type Home } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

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

const automatic = (home: Home): Home => ({
  ...home,
  failover: 'auto: true',
  more: `${home.more ?? ''}\nnodes:\n  pve1: $plug`,
});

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

test('a requested recovery keeps its queue while the quorum is unknown for eight minutes', () =>
  playHome(homeWith(['dns'], 2), [
    ...ALONE,
    `${REQUEST} &`,
    'wait 1m',
    QUORUM_TIMES_OUT,
    'cron 8',
    'no faults',
    'cron 3',
    'join',
    ...['web', 'dns'].map((name) => `expect running ${name} on pve2`),
    'expect 0 mails of /cancelled/',
  ]));

test('an automatic recovery waits for an unknown quorum, which is reported after five minutes', () =>
  playHome(automatic(homeWith(['dns'], 3)), [
    'cron',
    'kill pve1',
    'wait 20s',
    'pvecm expected 1 on pve2',
    'cron 4 --detach',
    'expect 1 calls of /POST .nodes.pve2.lxc /',
    ({ mails }) => void mails.splice(0),
    QUORUM_TIMES_OUT,
    'cron 4 --detach',
    'expect 0 mails of /quorum/',
    'cron 3 --detach',
    'expect 1 mails of /whether it has quorum/',
    'no faults',
    'cron 4 --detach',
    'join',
    'expect running web on pve2',
    'expect running dns on pve2',
    // The failure counts have restarted meanwhile, so a failover that had not begun its restore is decided again.
    'expect 0 mails of /pvecm|has no quorum/',
  ]));

test('an unknown quorum is no news for the alert about a failed node', () =>
  playHome(homeWith([]), [
    ...ALONE,
    ({ mails }) => void mails.splice(0),
    QUORUM_TIMES_OUT,
    'cron 3',
    'no faults',
    'cron',
    'expect 0 mails of /./',
  ]));

test('a node that has booted alone recovers the name server without a look-up', () => {
  const home = homeWith([]);
  return playHome({ ...home, world: { ...home.world, nameServer: '10.0.0.101' } }, [
    'cron',
    'kill pve1',
    'kill pve2',
    'wait 1m',
    'revive pve2',
    'wait 2m',
    'pvecm expected 1 on pve2',
    ({ labs }) => void labs.reads.splice(0),
    'cron 3',
    REQUEST,
    'expect running web on pve2',
    'expect no reads of /nodes.pve1/',
    (stage) => assert.equal(stateOf(stage).clusters['home']?.nodes[0]?.ip, '10.0.0.11'),
  ]);
});

test('a sign of life counts if only a quick poll has seen it', () =>
  playHome(automatic(homeWith(['a', 'b', 'c'], 4, ['pve1', 'pve2', 'pve3'])), [
    'cron',
    'kill pve1',
    'cron 4 --detach',
    (stage) => {
      // The node replies to pings for a moment, half a minute into the next run.
      const { clock, network } = stage;
      const at = clock.now() - (clock.now() % 60_000) + 90_000;
      const forced = network.forced.get.bind(network.forced);
      network.forced.get = (address) =>
        address === '10.0.0.11:0' && Math.abs(clock.now() - at) < 150 ? 'ok' : forced(address);
    },
    'cron 1 --detach --for 55s --every 10s',
    (stage) => assert.ok((stateOf(stage).lastSeenOnline['home/pve1'] ?? 0) > stage.clock.now() - 60_000),
    'join',
  ]));

test('one poll that misses the remaining node during a recovery causes no alert', () =>
  playHome(homeWith(['dns', 'wiki', 'git'], 4), [
    ...ALONE,
    `${REQUEST} &`,
    'cron 2',
    '9999 times /cluster.status/ waits 5s',
    'cron',
    'no faults',
    'cron',
    NO_QUORUM,
    'join',
  ]));

test('a slow poll does not blame the failover that began during it', () =>
  playHome(homeWith([], 2), [
    ...ALONE,
    'run fence confirm pve1',
    ({ labs, clock }) => {
      const serve = labs.serve.bind(labs);
      labs.serve = async (node, request, runner) => {
        if (runner.command.startsWith('check'))
          await clock.sleep(request.path.includes('cluster/resources') ? 9_000 : 3_500);
        return serve(node, request, runner);
      };
    },
    'run check-and-failover &',
    'wait 100ms',
    'run failover --node pve1 --yes &',
    'join',
    'expect running web on pve2',
    'expect not said /newer copy|pct destroy|being created|web is blocked/',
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

const FAILED_OVER = ['cron', 'kill pve1', 'cron 3', REQUEST, 'revive pve1', 'wait 1m', 'cron 2'];
const OTHERS = ['a', 'b', 'c', 'd', 'e'];

test('a failback succeeds beside many other copies if each call takes 2.5 s', () =>
  playHome(homeWith(OTHERS, 0, ['pve1', 'pve2', 'pve3']), [
    ...FAILED_OVER,
    '9999 times /./ waits 2500ms',
    'run failback web --keep-original --yes',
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
