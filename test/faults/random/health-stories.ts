/**
 * Random variants of the troubles that decide whether a guest is left alone or recovered. Each plays in the world of a
 * scenario, and ends with its expectations. The steps are sentences of scenarios (harness/steps.ts).
 */

import * as fc from 'fast-check';

export interface Trouble {
  readonly scenario: string;
  readonly steps: fc.Arbitrary<string[]>;
}

const between = (min: number, max: number): fc.Arbitrary<number> => fc.integer({ min, max });
const POLL = 'run check-and-failover';
const UNTOUCHED = 'expect 0 calls of /status.(stop|shutdown)|POST .*vzdump/';
const PLUG_TRIED = (node: string): string[] => [
  'cron',
  `run fence off ${node} --yes ${node}`,
  `revive ${node}`,
  'wait 15m',
  'cron',
];

/** A real failure of web, which nothing may delay beyond the usual three polls. */
const failure = fc.constantFrom(
  ['crash 101', 'cron 3', 'expect running web on pve1'],
  ['kill pve1', 'wait 10s', 'cron 3', 'expect running web on pve2'],
);

/** Polls at random moments of a node's shutdown, which takes 20 s. */
const pollsDuringShutdown = fc
  .array(between(1, 4), { minLength: 2, maxLength: 4 })
  .map((pauses) => ['shutdown pve1', ...pauses.flatMap((seconds) => [`wait ${seconds}s`, POLL])]);

export const TROUBLES: Readonly<Record<string, Trouble>> = {
  'a check has never passed': {
    scenario: 'check-edited',
    steps: fc
      .tuple(fc.constantFrom('nothing', 'other'), fc.boolean(), between(3, 6), failure)
      .map(([answer, isStateLost, polls, then]) => [
        ...(isStateLost ? ['cron', 'wipe state'] : []),
        `at 10.0.0.101:80 ${answer}`,
        `cron ${polls}`,
        'expect decision of web is blocked answers',
        UNTOUCHED,
        ...then,
        'expect no error of web',
      ]),
  },
  'an update keeps a guest busy': {
    scenario: 'busy-with-an-update',
    steps: fc
      .tuple(
        fc.array(fc.tuple(fc.constantFrom('cpu', 'disk', 'network'), between(2, 4)), {
          minLength: 2,
          maxLength: 3,
        }),
        failure,
      )
      .map(([phases, then]) => [
        'cron',
        'break web',
        ...phases.flatMap(([what, minutes]) => [
          `web keeps its ${what} busy for ${minutes}m`,
          `cron ${minutes}`,
        ]),
        UNTOUCHED,
        'fix web',
        ...then,
      ]),
  },
  'a firewall hides a guest': {
    scenario: 'firewall-blocks-the-check',
    steps: between(0, 120).map((seconds) => [
      'cron',
      `in ${seconds}s: at 10.0.0.101:80 nothing`,
      'cron 10',
      'expect decision of web is blocked answers',
      'expect copies web 1',
    ]),
  },
  'a node of a cluster hangs in a reboot': {
    scenario: 'node-hangs-in-a-shutdown',
    steps: pollsDuringShutdown.map((shutdown) => [
      'cron',
      ...shutdown,
      'cron 4',
      'expect no calls',
      'wait 11m',
      'cron 4',
      'expect answers web',
    ]),
  },
  'a node of a pair hangs in a reboot': {
    scenario: 'pair-hangs-in-a-reboot',
    steps: pollsDuringShutdown.map((shutdown) => [
      ...PLUG_TRIED('pve1'),
      'wait 3m',
      ...shutdown,
      'cron 4',
      'expect no calls',
      'wait 11m',
      'cron 4',
      'expect running web on pve2',
    ]),
  },
  'a shared address has moved to another machine': {
    scenario: 'floating-address',
    steps: fc
      .tuple(fc.constantFrom('ok', 'refused', 'other'), fc.constantFrom('kill', 'cut'), between(0, 50))
      .map(([answer, how, seconds]) => [
        'cron',
        `wait ${seconds}s`,
        `${how} pve1`,
        `at 10.0.0.53:53 ${answer}`,
        'cron 4',
        'expect answers web',
        'expect answers dns',
      ]),
  },
  'a second node fails': {
    scenario: 'quorum-lost',
    steps: fc
      .tuple(fc.constantFrom('pve2', 'pve3'), between(1, 4))
      .map(([node, every]) => [
        'cron',
        'kill pve1',
        'cron 5',
        `kill ${node}`,
        'run check-and-failover --for 100s --every 10s',
        'expect mail /has quorum/',
        'plug pve1 on',
        `run check-and-failover --for 24s --every ${every}s`,
        'expect not said /power off pve1|keep pve1/',
      ]),
  },
  'the packets between a pair are dropped': {
    scenario: 'pair-packets-dropped',
    steps: fc
      .tuple(fc.constantFrom('kill', 'cut'), between(5, 15))
      .map(([how, every]) => [
        ...PLUG_TRIED('pve1'),
        'packets of pve1 dropped',
        `${how} pve1`,
        `cron 3 --for 55s --every ${every}s`,
        'expect running web on pve2',
      ]),
  },
  'the home node of a pair is not listed': {
    scenario: 'pair-home-not-listed',
    steps: fc
      .tuple(fc.constantFrom('kill', 'cut'), between(70, 300))
      .map(([how, minutes]) => [
        ...PLUG_TRIED('pve2'),
        'run failover web --planned',
        `wait ${minutes}m`,
        'cron',
        `${how} pve2`,
        'cron 4',
        'expect running web on pve1',
      ]),
  },
  'a lost config is put back': {
    scenario: 'outdated-qdevice-config-lost',
    steps: fc
      .tuple(between(1, 4), fc.boolean())
      .map(([polls, isOriginalStopped]) => [
        'cron',
        'kill pve1',
        'cron 4',
        'wait 5m',
        'cron',
        'kill pve2',
        'plug pve1 on',
        'wait 21m',
        'revive pve2',
        'wait 30s',
        ...(isOriginalStopped ? ['stop 101 by hand'] : []),
        `cron ${polls}`,
        'put the saved config back',
        'cron',
        'expect running web on pve2',
      ]),
  },
};
