/** Checks that fail although the guest works, or is about to, cause no restart, move or second restore. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openOperations } from '../../../lib/state/operations.ts';
import { openState } from '../../../lib/state/store.ts';
import { MINUTE_MS } from '../../../lib/util/units.ts';
import { AUTOMATIC, KINDS, playHome } from '../../support/harness/one-guest.ts';

const BY_NAME = "http: 'http://web.invalid/'";
const BY_ADDRESS = "http: 'http://10.0.0.101/'";
const STOPS = String.raw`calls of /101.status.(stop|shutdown)/`;

const withNameServer = (node: string, entry: string) => ({
  ...AUTOMATIC,
  entry,
  world: {
    nameServer: '10.0.0.53',
    names: { 'web.invalid': '10.0.0.101' },
    containers: [{ vmid: 102, name: 'dns', node, serves: ['dns 10.0.0.53:53'] }],
  },
});

for (const [kind, entry] of [
  ['lxc', `checks: [${BY_NAME}]`],
  ['qemu', `checks: [${BY_NAME}]`],
  ['lxc', `checks: [${BY_ADDRESS}, ping: web.invalid]`],
  ['lxc', `checks: [${BY_NAME}, tcp: '10.0.0.101:81']`],
  ['lxc', `require: any, checks: [${BY_NAME}, tcp: '10.0.0.101:81']`],
] as const)
  test(`a copy (${kind}) is kept without a name server, with ${entry}`, () =>
    playHome({ ...withNameServer('pve1', entry), kind }, [
      'cron 2',
      'expect finding dependency-on-node',
      'kill pve1',
      'cron 5',
      'expect running web on pve2',
      `expect 0 ${STOPS}`,
      'expect onboot 1000101 on',
      'expect no vmid 2000101',
      'expect no error of web',
    ]));

test('a copy whose check cannot be run is reported as not verified', () =>
  playHome(withNameServer('pve1', `checks: [${BY_NAME}]`), [
    'cron 2',
    'expect audit web automatic',
    // Version 0.5.0 has recorded no address.
    async (stage) => {
      await stage.run(
        openState(stage.stateOf('a'), { clock: stage.clock }).update(
          ({ containers }) => void delete containers['web']?.passedAt,
        ),
      );
    },
    'kill pve1',
    'cron 3',
    'expect mail /web is running on pve2, not verified/',
    'expect health web inconclusive',
  ]));

test('a copy is verified at the address where its check has last passed', () =>
  playHome(withNameServer('pve1', `checks: [${BY_NAME}]`), [
    'cron 2',
    'kill pve1',
    'cron 3',
    'expect mail /web is up again, on pve2/',
  ]));

test('a check that cannot be run does not excuse another that fails', () =>
  playHome(withNameServer('pve1', `checks: [${BY_NAME}, ${BY_ADDRESS}]`), [
    'cron 2',
    'break web on pve2',
    'kill pve1',
    'cron 4',
    'expect running web on pve3',
  ]));

test('a name server on another node is no dependency of the failover', () =>
  playHome(withNameServer('pve3', `checks: [${BY_NAME}]`), ['cron', 'expect no finding dependency-on-node']));

test('audit predicts that a check without its name server cannot prove the guest unreachable', () =>
  playHome(
    {
      ...withNameServer('pve1', `checks: [${BY_NAME}]`),
      failover: 'auto: true, proof: offline-accepted',
      more: '',
    },
    ['cron 2', 'expect audit web by-hand', 'kill pve1', 'cron 8', 'expect nothing runs of web'],
  ));

const DENIED = ['cron 2', 'at 10.0.0.101:80 denied', 'cron 5'];

for (const kind of KINDS)
  test(`a password on the page of a running guest (${kind}) only alerts`, () =>
    playHome({ ...AUTOMATIC, kind }, [
      ...DENIED,
      'expect no calls',
      'expect health web unhealthy',
      'expect mail /10.0.0.101.*401/',
      'expect subjects a check of web is denied access',
    ]));

for (const [fault, node] of [
  ['crash 101', 'pve1'],
  ['kill pve1', 'pve2'],
  ['run failover web --planned --yes', 'pve2'],
] as const)
  test(`a guest whose check is denied access runs again after "${fault}"`, () =>
    playHome(AUTOMATIC, [
      ...DENIED,
      fault,
      'cron 8',
      `expect running web on ${node}`,
      'expect no error of web',
    ]));

test('a denied check does not excuse another that fails', () =>
  playHome({ ...AUTOMATIC, entry: `checks: [${BY_ADDRESS}, tcp: '10.0.0.101:81']` }, [
    'at 10.0.0.101:81 ok',
    ...DENIED,
    'at 10.0.0.101:81 lab',
    'cron 3',
    `expect 1 ${STOPS}`,
  ]));

for (const [ostype, load, limit, minutes] of [
  ['win11', 'disk', '', 60],
  ['w2k8', 'disk', '', 60],
  ['win11', 'disk', 'rebootGrace: 15m,', 15],
  ['win11', 'disk', 'rebootGrace: 8m,', 8],
  ['win11', 'cpu', '', 15],
  ['win11', 'network', '', 15],
  ['l26', 'disk', '', 60],
] as const)
  test(`a VM (${limit}${ostype}) with a busy ${load} is left alone for ${minutes} minutes`, () =>
    playHome({ ...AUTOMATIC, kind: 'qemu', config: { ostype }, entry: `${limit} checks: [${BY_ADDRESS}]` }, [
      'cron 2',
      'break web',
      `web keeps its ${load} busy for 2h`,
      'cron 4',
      'expect mail /web is down/',
      `cron ${minutes - 4}`,
      `expect 0 ${STOPS}`,
      'after /POST .*status.start/: fix web',
      'cron 4',
      `expect 1 ${STOPS}`,
    ]));

for (const [ostype, minutes] of [
  ['win11', 60],
  ['l26', 60],
] as const)
  test(`a VM (${ostype}) that starts an update at its shutdown is powered off after ${minutes} minutes`, () =>
    playHome({ ...AUTOMATIC, kind: 'qemu', config: { ostype }, shutdownSeconds: 7200 }, [
      'cron 2',
      'break web',
      'after /POST .*status.shutdown/: web keeps its disk busy for 2h',
      'after /POST .*status.start/: fix web',
      'cron 3',
      'expect 1 calls of /101.status.stop/',
      (stage) => {
        const [restart] = openOperations(stage.stateOf(stage.who), { clock: stage.clock }).list().operations;
        const tookMs = (restart?.endedAt ?? NaN) - (restart?.createdAt ?? NaN);
        assert.ok(Math.abs(tookMs / MINUTE_MS - minutes) < 2, `${tookMs} ms`);
      },
    ]));

for (const [title, steps, stops] of [
  ['recovers keeps running', ['in 10m: fix web'], 0],
  ['keeps failing is powered off after rebootGrace', ['after /POST .*status.start/: fix web'], 1],
] as const)
  test(`a VM that only reads during its shutdown and ${title}`, () =>
    playHome({ ...AUTOMATIC, kind: 'qemu', shutdownSeconds: 7200 }, [
      'cron 2',
      'break web',
      'after /POST .*status.shutdown/: web reads its disk for 2h',
      ...steps,
      'cron 3',
      `expect ${stops} calls of /101.status.stop/`,
      (stage) => {
        const [restart] = openOperations(stage.stateOf(stage.who), { clock: stage.clock }).list().operations;
        assert.ok((restart?.endedAt ?? NaN) - (restart?.createdAt ?? NaN) < 17 * MINUTE_MS);
      },
    ]));
