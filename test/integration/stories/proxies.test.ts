/** The nodes' API behind reverse proxies. programs/proxies has the real nginx and Caddy. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { STATUS_CODES } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { LabUnreachable, type LabResponse } from '../../../lib/lab/types.ts';
import type { Step } from '../../support/harness/steps.ts';
import { play } from '../../support/reads/play.ts';

const page = (status: number, headers = {}, body = ''): LabResponse => ({
  status,
  statusText: STATUS_CODES[status] ?? `status code ${status}`,
  headers,
  body,
});

/** Puts a proxy in front of each node. It returns `status` for a node that it cannot reach. */
const proxy =
  (change = (response: LabResponse, _node: string): LabResponse => response, status = 502): Step =>
  ({ labs }) => {
    const serve = labs.serve.bind(labs);
    labs.serve = async (node, request, runner) => {
      if (!request.path.startsWith('/api2')) return serve(node, request, runner);
      try {
        return change(await serve(node, request, runner), node);
      } catch (error) {
        if (error instanceof LabUnreachable) return page(status);
        throw error;
      }
    };
  };
const nginx = proxy();
const caddy = proxy(({ status, headers, body }) => page(status, headers, body));
const brokenForPve1 = proxy((response, node) => (node === 'pve1' ? page(502) : response));
const hidesPeerErrors = proxy((response) => (response.status >= 595 ? page(502) : response));
const edit =
  (from: string | RegExp, to: string): Step =>
  (stage) =>
    stage.inventory(readFileSync(join(stage.folder, 'inventory', 'home.yaml'), 'utf8').replace(from, to));
const NO_PING = 'at 10.0.0.11:0 nothing';
const CONFIRM = 'run failover --node pve1 --confirm-off pve1 --yes';
const REHEARSE = ['cron', 'run fence off pve1 --yes pve1', 'revive pve1', 'wait 15m', 'cron'];

for (const [name, front] of Object.entries({ nginx, caddy }))
  for (const scenario of ['node-dies', 'offline-accepted'])
    test(`${scenario}: three nodes behind ${name} fail over automatically, and back`, () =>
      play(scenario, [
        front,
        'cron',
        'kill pve1',
        'cron 4',
        'expect running web on pve2',
        'revive pve1',
        'cron 3',
        'run failback web --keep-original --yes',
        'expect exit 0',
        'expect running web on pve1',
      ]));

for (const status of [502, 503, 504])
  test(`a stand-alone node behind a ${status} is failed over after a confirmation, and not before`, () =>
    play('standalone-dies', [
      proxy(undefined, status),
      'cron',
      'kill pve1',
      'cron 6',
      'expect no calls',
      CONFIRM,
      'expect running web on pve2',
    ]));

test('a confirmation does not count for a node that replies to a ping behind a failing proxy', () =>
  play('standalone-dies', ['cron', brokenForPve1, 'crash 101', 'cron 4', CONFIRM, 'expect no calls']));

for (const scenario of ['node-dies', 'offline-accepted'])
  test(`${scenario}: a 502 in place of the other nodes' report permits nothing unattended`, () =>
    play(scenario, [
      'cron',
      'always /GET .nodes.pve1/ answers 502 Bad Gateway',
      'kill pve1',
      'cron 6',
      'expect no calls',
      'expect plug pve1 on',
      ...(scenario === 'node-dies' ? ['plug pve1 off'] : []),
      CONFIRM,
      'expect running web on pve2',
    ]));

test('an operator recovers the guests through a proxy that replaces 595', () =>
  play('offline-accepted', [
    hidesPeerErrors,
    'cron',
    'kill pve1',
    'wait 2m',
    CONFIRM,
    'expect running web on pve2',
  ]));

test('a pair does not fence a running node behind a failing proxy', () =>
  play('pair-dies', [
    ...REHEARSE,
    brokenForPve1,
    NO_PING,
    'crash 101',
    'cron 8',
    'expect plug pve1 on',
    'expect copies web 1',
  ]));

test('a pair behind a proxy fences a node that its witness cannot reach either', () =>
  play('pair-dies', [
    nginx,
    ...REHEARSE,
    'kill pve1',
    'cron 5',
    'expect plug pve1 off',
    'expect running web on pve2',
  ]));

test('a node of a mutual pair neither starts nor takes over a guest on the word of a proxy', () =>
  play('mutual-restart-alone', [
    'cron on pve1 pve2, 2 times',
    'join',
    'as pve2',
    brokenForPve1,
    'pve2 loses ping of pve1',
    'pve2 loses guests of pve1',
    'crash 102',
    'cron 8',
    'expect nothing runs of db',
    'expect copies web 1',
  ]));

test('after a confirmation, that node restarts its guests as without a proxy', () =>
  play('mutual-restart-alone', [
    nginx,
    'cron on pve1 pve2, 2 times',
    'join',
    'kill pve1',
    'as pve2',
    'cron 3',
    CONFIRM,
    'expect running web on pve2',
    'wait 2h',
    'cron',
    'crash 102',
    'cron 4',
    'expect running db on pve2',
  ]));

test('a move continues when the node of its endpoint fails behind a proxy', () =>
  play('node-dies', [
    nginx,
    'cron',
    'after /POST .nodes.pve2.vzdump/: kill pve1',
    'run failover db --planned --to pve3 --yes',
    'expect running db on pve3',
  ]));

for (const [name, response, isToken] of [
  ['a challenge', page(401, { 'www-authenticate': 'Basic' }), false],
  ['a login page', page(403, { 'content-type': 'text/html' }, '<html>Sign in</html>'), false],
  ['a plain refusal', page(401, {}, '401 Unauthorized'), false],
  ['the 401 of a node behind Caddy', page(401, { server: 'Caddy' }), true],
  [
    'the 401 of a node behind nginx',
    { ...page(401, { server: 'nginx' }), statusText: 'Authentication failed!' },
    true,
  ],
] as const)
  test(`${name} is ${isToken ? '' : 'not '}blamed on the token`, () =>
    play('node-dies', [
      proxy(() => response),
      `expect ${isToken ? '' : 'no '}finding token-refused`,
      `expect ${isToken ? 'no ' : ''}finding endpoint-silent`,
    ]));

test('doctor reports a proxy only if the text of an error is in neither the phrase nor the body', () =>
  play('node-dies', [
    edit(/:8006/g, ':8443'),
    caddy,
    'expect no finding endpoint-drops-errors',
    proxy((response) => (response.status === 200 ? response : { ...response, body: '{"data":null}' })),
    'expect finding endpoint-drops-errors',
  ]));

const withoutShell: Step = (stage) => {
  const { program } = stage;
  stage.program = (start) =>
    program({
      ...start,
      runtime: { ...start.runtime, shell: () => Promise.resolve({ kind: 'not-sent', why: 'no route' }) },
    });
};

for (const [setting, outcome] of [
  ['restoreVia: shell', 'stays-down'],
  ['identity: same-vmid', 'stays-down'],
  ['restoreVia: api', 'by-hand'],
])
  test(`with ${setting} and a shell that fails, the prediction is ${outcome}`, () =>
    play('offline-accepted', [
      edit('proof: offline-accepted', `${setting}`),
      edit(/^/, 'shell: { ssh: {} }\n'),
      'cron',
      'expect audit web by-hand',
      withoutShell,
      `expect audit web ${outcome}`,
    ]));

test('two nodes are promised no failover without the shell that lowers the votes', () =>
  play('two-nodes-alone', [
    ...REHEARSE,
    'expect audit web automatic',
    withoutShell,
    'expect audit web stays-down',
  ]));

const NEED_A_CLUSTER = [
  'failover --node pve1',
  'failover --node pve1 --dry-run',
  'failover web',
  'failback web',
  'failback --node pve1',
  'cleanup web',
  'cleanup --node pve1',
  'backup web',
  'backup list',
  'backup prune',
  'restore web',
  'drill web',
  'standby',
  'standby refresh',
  'standby drop web --yes',
  'adopt web 101',
  'rehearse pve1',
  'reconcile',
  'audit',
  'doctor',
  'report',
  'decide',
  'drift',
  'check',
  'check-and-failover',
];

for (const [name, trouble] of Object.entries({
  'has no quorum': ['kill pve1', 'kill pve2', 'wait 1m'],
  'is behind a failing proxy': [proxy(() => page(502))],
  'rejects the token': [proxy(() => page(401))],
}))
  test(`no command succeeds on a new host if the cluster ${name}`, async () => {
    const succeeded: string[] = [];
    const note =
      (command: string): Step =>
      ({ exit }) =>
        void (exit === 0 && succeeded.push(command));
    await play('offline-accepted', [
      edit('failover: { proof: offline-accepted }', 'standby: { node: pve3 }\n    backup: { keep: 3 }'),
      'run validate',
      'expect exit 0',
      ...trouble,
      ...NEED_A_CLUSTER.flatMap((command) => ['wipe state', `run ${command}`, note(command)]),
      ...['decide', 'drift'].flatMap((command) => [`run ${command}`, note(`${command} after a poll`)]),
      'run history',
      'expect exit 0',
    ]);
    // A node lists the standbys without quorum too.
    assert.deepEqual(succeeded, name === 'has no quorum' ? ['standby'] : []);
  });

test('a new host finds nothing to fail over in a healthy cluster', () =>
  play('node-dies', ['run failover --node pve1', 'expect exit 0', 'expect no calls']));
