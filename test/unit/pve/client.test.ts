import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Dispatcher } from 'undici';
import { createPveClient } from '../../../lib/pve/client.ts';
import { isAlreadyExists } from '../../../lib/pve/http/failure.ts';
import { identityOf } from '../../../lib/pve/http/login.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { InputError, PveError, type Outcome } from '../../../lib/util/errors.ts';
import {
  client,
  closedEndpoint,
  json,
  refuse,
  serve,
  UPID,
  type Handler,
  type TestServer,
} from '../../support/pve/harness.ts';

async function started(t: TestContext, handler: Handler): Promise<TestServer> {
  const made = await serve(handler);
  t.after(() => made.close());
  return made;
}

async function failure(promise: Promise<unknown>): Promise<PveError> {
  const error: unknown = await promise.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert(error instanceof PveError, String(error));
  return error;
}

const VERSION = { version: '8.4.21' };

test('a read moves on to the next endpoint when one is down, and keeps using it', async (t) => {
  const dead = await closedEndpoint();
  const second = await started(t, (_, response) => json(response, VERSION));
  const third = await started(t, (_, response) => json(response, VERSION));
  const api = client([dead, second.endpoint, third.endpoint]);
  t.after(() => api.close());
  assert.equal(await api.version(), '8.4.21');
  assert.equal(await api.version(), '8.4.21');
  assert.deepEqual([second.seen.length, third.seen.length], [2, 0]);
});

for (const [status, reason] of [
  [500, 'storage x does not exist'],
  [595, 'No route to host'],
  [596, 'Connection timed out'],
  [403, 'Permission check failed'],
  [401, 'Authentication failed!'],
] as const)
  test(`a ${status} response is not retried on another endpoint`, async (t) => {
    const first = await started(t, (_, response) => refuse(response, status, reason));
    const second = await started(t, (_, response) => json(response, VERSION));
    const api = client([first.endpoint, second.endpoint]);
    t.after(() => api.close());
    assert.equal((await failure(api.version())).status, status);
    assert.deepEqual([first.seen.length, second.seen.length], [[500, 595, 596].includes(status) ? 2 : 1, 0]);
  });

test("a read that gets a proxy's error continues at another endpoint", async (t) => {
  const first = await started(t, (_, response) => refuse(response, 502, 'Bad Gateway'));
  const second = await started(t, (_, response) => json(response, VERSION));
  const api = client([first.endpoint, second.endpoint]);
  t.after(() => api.close());
  await api.version();
  assert.deepEqual([first.seen.length, second.seen.length], [1, 1]);
});

test('the user of a token may be a mail address', () => {
  assert.equal(
    identityOf('home', { kind: 'token', token: 'anna@example.org@sso!cli=abc' }),
    'anna@example.org@sso!cli',
  );
  assert.throws(() => identityOf('home', { kind: 'token', token: 'anna@example.org@!cli=abc' }));
});

for (const [reason, outcome, requests] of [
  ["Configuration file 'nodes/pve1/lxc/101.conf' does not exist", 'refused', 1],
  ["no such resource 'ct:101'", 'refused', 1],
  ["storage 'nas' is not online", 'refused', 1],
  ['ERROR: archive contains no configuration file', 'refused', 1],
  ['got timeout', 'unknown', 2],
  ['read failed', 'unknown', 2],
  ["unable to open file '/etc/pve/.vmlist' - No such file or directory", 'unknown', 2],
] as const)
  test(`a read that fails with "${reason}" is ${outcome}`, async (t) => {
    const server = await started(t, (_, response) => refuse(response, 500, reason));
    const api = client([server.endpoint]);
    t.after(() => api.close());
    assert.deepEqual([(await failure(api.version())).outcome, server.seen.length], [outcome, requests]);
  });

test('when no endpoint responds, the error names each with its reason', async () => {
  const [one, two] = [await closedEndpoint(), await closedEndpoint()];
  const api = client([one, two]);
  const error = await failure(api.version());
  assert.equal(
    error.message,
    `reading the version: no endpoint of cluster home responds — cannot reach ${one} of cluster home: connection refused; cannot reach ${two} of cluster home: connection refused`,
  );
  assert.equal(error.outcome, 'not-sent');
  await api.close();
});

test('a hung node behind an endpoint does not mark the endpoint as down', async (t) => {
  const first = await started(t, (request, response) => {
    if (request.url?.startsWith('/api2/json/nodes/') !== true) json(response, VERSION);
  });
  const second = await started(t, (_, response) => refuse(response, 595, 'No route to host'));
  const api = client([first.endpoint, second.endpoint], { timeoutMs: 10_000 });
  t.after(() => api.close());
  assert.equal((await failure(api.netstat('pve3', { timeoutMs: 2000 }))).status, 595);
  await api.version();
  assert.deepEqual(first.seen, ['GET /api2/json/nodes/pve3/netstat', 'GET /api2/json/version']);
});

test('a write goes only to the current endpoint, even if that is down', async (t) => {
  const dead = await closedEndpoint();
  const other = await started(t, (_, response) => json(response, UPID));
  const api = client([dead, other.endpoint]);
  t.after(() => api.close());
  assert.equal((await failure(api.start('pve1', 101))).outcome, 'not-sent');
  assert.equal(other.seen.length, 0);
  api.useEndpoint(other.endpoint);
  assert.equal(await api.start('pve1', 101), UPID);
  assert.deepEqual(other.seen, ['POST /api2/json/nodes/pve1/lxc/101/status/start']);
});

const OUTCOMES: readonly (readonly [number, string, Outcome])[] = [
  [400, 'Parameter verification failed.', 'refused'],
  [401, 'Authentication failed!', 'refused'],
  [403, 'Permission check failed', 'refused'],
  [500, 'CT 101 already running', 'refused'],
  [501, "Method 'POST /x' not implemented", 'refused'],
  [301, 'Moved', 'refused'],
  [595, 'No route to host', 'not-sent'],
  [596, 'Connection timed out', 'unknown'],
  [502, 'Bad Gateway', 'unknown'],
  [503, 'Service Unavailable', 'unknown'],
  [504, 'Gateway Timeout', 'unknown'],
];
for (const [status, reason, outcome] of OUTCOMES)
  test(`a write that gets a ${status} has the outcome ${outcome}`, async (t) => {
    const server = await started(t, (_, response) => refuse(response, status, reason));
    const api = client([server.endpoint]);
    t.after(() => api.close());
    const error = await failure(api.start('pve1', 101));
    assert.deepEqual([error.outcome, error.status], [outcome, status]);
    assert.equal(server.seen.length, 1);
  });

test('a vzdump that returns "OK" instead of a UPID is an error', async (t) => {
  const server = await started(t, (_, response) => json(response, 'OK'));
  const api = client([server.endpoint]);
  t.after(() => api.close());
  const error = await failure(api.vzdump('pve1', { vmid: 102, storage: 'nas', mode: 'stop', notes: '' }));
  assert.equal(
    error.message,
    'vzdump of CT 102 on pve1 created no backup, because the guest is not on that node',
  );
  assert.equal(error.outcome, 'refused');
});

test('a write with an unexpected 200 response has an unknown outcome', async (t) => {
  const server = await started(t, (_, response) => json(response, null));
  const api = client([server.endpoint]);
  t.after(() => api.close());
  assert.equal((await failure(api.stop('pve1', 101))).outcome, 'unknown');
});

test('a restore sends exactly the expected parameters', async (t) => {
  let sent = '';
  let type: string | undefined;
  const server = await started(t, (request, response, body) => {
    sent = body;
    type = request.headers['content-type'];
    json(response, UPID);
  });
  const api = client([server.endpoint]);
  t.after(() => api.close());
  await api.restore('pve2', {
    vmid: 1000101,
    volid: 'nas:backup/a.tar.zst',
    storage: 'local-lvm',
    description: 'ProxWarden: x\n\ny',
    tags: ['a', 'proxwarden'],
    mounts: null,
  });
  assert.deepEqual(server.seen, ['POST /api2/json/nodes/pve2/lxc']);
  assert.equal(type, 'application/x-www-form-urlencoded');
  assert.deepEqual(Object.fromEntries(new URLSearchParams(sent)), {
    vmid: '1000101',
    ostemplate: 'nas:backup/a.tar.zst',
    restore: '1',
    storage: 'local-lvm',
    onboot: '0',
    description: 'ProxWarden: x\n\ny',
    tags: 'a;proxwarden',
  });
});

test('setConfig deletes empty values, and does not send omitted ones', async (t) => {
  const bodies: string[] = [];
  const server = await started(t, (_, response, body) => {
    bodies.push(body);
    json(response, null);
  });
  const api = client([server.endpoint]);
  t.after(() => api.close());
  await api.setConfig('pve1', 101, { onboot: false });
  await api.setConfig('pve1', 101, { tags: [], description: '' });
  assert.deepEqual(bodies, ['onboot=0', 'delete=tags%2Cdescription']);
});

test('backup notes are one escaped line within PVE’s limit', async (t) => {
  let notes = '';
  const server = await started(t, (_, response, body) => {
    notes = new URLSearchParams(body).get('notes-template') ?? '';
    json(response, UPID);
  });
  const api = client([server.endpoint]);
  t.after(() => api.close());
  await api.vzdump('pve1', { vmid: 101, storage: 'nas', mode: 'stop', notes: 'a\\b\nc' });
  assert.equal(notes, 'a\\\\b\\nc');
  await api.vzdump('pve1', { vmid: 101, storage: 'nas', mode: 'stop', notes: '\n'.repeat(2000) });
  assert.equal(notes, '\\n'.repeat(512));
});

const CONFIG = {
  hostname: 'ct101',
  onboot: 1,
  unprivileged: 1,
  net0: 'hwaddr=BC:24:11:27:3A:83,ip=10.0.0.1/24',
};

test('guestDetail returns the config, the status, and who stopped the guest', async (t) => {
  const server = await started(t, (request, response) => {
    const url = new URL(request.url ?? '', 'http://x');
    if (url.pathname.endsWith('/config')) return json(response, CONFIG);
    if (url.pathname.endsWith('/status/current')) return json(response, { status: 'stopped', vmid: 101 });
    assert.equal(url.searchParams.get('vmid'), '101');
    const upid = 'UPID:pve1:00000001:00000001:6B000002:vzshutdown:101:alice@pam:';
    return json(response, [
      {
        upid,
        node: 'pve1',
        type: 'vzshutdown',
        id: '101',
        user: 'alice@pam',
        starttime: 20,
        endtime: 21,
        status: 'OK',
      },
    ]);
  });
  const api = client([server.endpoint]);
  t.after(() => api.close());
  const detail = await api.guestDetail('pve1', 101);
  assert.deepEqual([detail.status, detail.onboot, detail.macs], ['stopped', true, ['BC:24:11:27:3A:83']]);
  assert.deepEqual(detail.lastTask, {
    type: 'vzshutdown',
    user: 'alice@pam',
    startedAt: 20_000,
    endedAt: 21_000,
    ok: true,
  });
});

test('guestDetail reports a VM as stopped if its backup ends between two reads', async (t) => {
  const statuses = [{ status: 'running', qmpstatus: 'prelaunch' }, { status: 'stopped' }];
  const server = await started(t, ({ url = '' }, response) => {
    if (url.includes('/config')) return json(response, { name: 'home', lock: 'backup' });
    return json(response, url.includes('/status/current') ? statuses.shift() : []);
  });
  const api = client([server.endpoint]);
  t.after(() => api.close());
  assert.equal((await api.guestDetail('pve1', 101)).status, 'stopped');
});

test('guestDetail reports a VM in a backup as stopped only if the backup found it stopped', async (t) => {
  let found = 'running';
  let lock: string | undefined = 'backup';
  let tasks = [{ type: 'vzdump', id: '101', end: {} }];
  const server = await started(t, (request, response) => {
    const { pathname } = new URL(request.url ?? '', 'http://x');
    if (pathname.endsWith('/config')) return json(response, { name: 'home', lock });
    if (pathname.endsWith('/status/current'))
      return json(response, { status: 'running', qmpstatus: 'prelaunch' });
    if (pathname.endsWith('/log'))
      return json(response, [
        { n: 1, t: 'INFO: Starting Backup of VM 101 (qemu)' },
        { n: 2, t: `INFO: status = ${found}` },
      ]);
    return json(
      response,
      tasks.map(({ type, id, end }) => ({
        upid: `UPID:pve1:00000001:00000001:6B000002:${type}:${id}:root@pam:`,
        node: 'pve1',
        type,
        id,
        user: 'root@pam',
        starttime: 20,
        ...end,
      })),
    );
  });
  const api = client([server.endpoint]);
  t.after(() => api.close());
  const status = async (): Promise<string | null> => (await api.guestDetail('pve1', 101)).status;
  assert.equal(await status(), 'running');
  found = 'stopped';
  assert.equal(await status(), 'stopped');

  // That backup was killed, so nothing starts the guest, whatever the backup had found. A backup of another VM changes
  // nothing.
  found = 'running';
  tasks = [{ type: 'vzdump', id: '102', end: {} }];
  assert.equal(await status(), 'stopped');
  // The lock is gone, and with it the sign of a backup, so the last start or stop of the machine counts.
  lock = undefined;
  tasks = [{ type: 'qmstop', id: '101', end: { endtime: 21, status: 'OK' } }];
  assert.equal(await status(), 'stopped');
  tasks = [{ type: 'qmstart', id: '101', end: { endtime: 21, status: 'OK' } }];
  assert.equal(await status(), 'running');
});

test('guestDetail has no status if the node does not respond, and fails for a missing container', async (t) => {
  let silent = true;
  const server = await started(t, (request, response) => {
    if (request.url?.endsWith('/resources') === true) json(response, []);
    else if (!silent) refuse(response, 500, "Configuration file 'nodes/pve1/lxc/101.conf' does not exist");
    else if (request.url?.endsWith('/config') === true) json(response, CONFIG);
    else refuse(response, 595, 'No route to host');
  });
  const api = client([server.endpoint]);
  t.after(() => api.close());
  assert.equal((await api.guestDetail('pve1', 101)).status, null);
  silent = false;
  const error = await failure(api.guestDetail('pve1', 101));
  assert.match(
    error.message,
    /^reading the configuration of CT 101 on pve1 \(GET \/nodes\/pve1\/lxc\/101\/config\): there is no CT 101 on pve1 \(Configuration file /,
  );
});

test('nodeAnswers is false for no response, 595 and 596, and true for any other response', async (t) => {
  const answers: Record<string, Handler> = {
    up: (_, response) => json(response, { uptime: 1 }),
    forbidden: (_, response) => refuse(response, 403, 'Permission check failed (/nodes/x, Sys.Audit)'),
    odd: (_, response) => refuse(response, 500, 'got weird'),
    unreachable: (_, response) => refuse(response, 595, 'No route to host'),
    hung: (_, response) => refuse(response, 596, 'Connection timed out'),
    // The node is online but cannot be queried; its ping shows that it is up.
    distrusted: (_, response) =>
      refuse(response, 596, 'tls_process_server_certificate: certificate verify failed'),
    silent: () => undefined,
    cut: (_, response) => response.socket?.destroy(),
  };
  const server = await started(t, (request, response, body) =>
    answers[request.url?.split('/')[4] ?? '']?.(request, response, body),
  );
  const api = client([server.endpoint], { timeoutMs: 5000 });
  t.after(() => api.close());
  const found = await Promise.all(
    // Only the unresponsive node has to time out.
    Object.keys(answers).map((node) => api.nodeAnswers(node, { timeoutMs: node === 'silent' ? 300 : 5000 })),
  );
  assert.deepEqual(found, [true, true, true, false, false, false, false, false]);
});

test('endpointView describes a cluster member, a stand-alone node, a rejected token and an unreachable endpoint', async (t) => {
  const member = await started(t, (_, response) =>
    json(response, [
      { type: 'cluster', name: 'home', quorate: 0, nodes: 2 },
      { type: 'node', name: 'pve1', online: 1, local: 1, ip: '10.0.0.1' },
      { type: 'node', name: 'pve2', online: 0, local: 0, ip: '10.0.0.2' },
    ]),
  );
  const alone = await started(t, (_, response) =>
    json(response, [{ type: 'node', name: 'nuc', online: 1, local: 1 }]),
  );
  const denied = await started(t, (_, response) => refuse(response, 401, 'Authentication failed!'));
  const dead = await closedEndpoint();
  const api = client([member.endpoint, alone.endpoint, denied.endpoint, dead]);
  t.after(() => api.close());
  assert.deepEqual(await api.endpointView(member.endpoint), {
    endpoint: member.endpoint,
    ok: true,
    error: null,
    node: 'pve1',
    quorate: false,
    online: ['pve1'],
    standalone: false,
    nodes: [
      { name: 'pve1', online: true, ip: '10.0.0.1' },
      { name: 'pve2', online: false, ip: '10.0.0.2' },
    ],
    failure: null,
  });
  const single = await api.endpointView(alone.endpoint);
  assert.deepEqual(
    [single.standalone, single.quorate, single.node, single.online],
    [true, true, 'nuc', ['nuc']],
  );
  const refused = await api.endpointView(denied.endpoint);
  assert.deepEqual([refused.ok, refused.failure], [false, 'auth']);
  assert.match(
    refused.error ?? '',
    /\(GET \S+\): the API of cluster home rejects the token \(Authentication failed!\); check that proxwarden@pve!cli exists/,
  );
  const gone = await api.endpointView(dead);
  assert.deepEqual([gone.ok, gone.failure, gone.quorate, gone.online], [false, 'network', false, []]);
});

test('endpointView does not report quorum if the member cannot confirm it, and gives the reason', async (t) => {
  const member = await started(t, ({ url }, response) => {
    if (url?.endsWith('/cluster/status') !== true) return refuse(response, 500, 'got timeout');
    json(response, [
      { type: 'cluster', name: 'home', quorate: 0, nodes: 2 },
      { type: 'node', name: 'pve1', online: 1, local: 1 },
    ]);
  });
  const api = client([member.endpoint]);
  t.after(() => api.close());
  const { ok, quorate, error } = await api.endpointView(member.endpoint);
  assert.deepEqual([ok, quorate], [true, false]);
  assert.match(error ?? '', /reading whether the node has quorum \(GET \S+\): .*got timeout/);
});

test('privileges count whether they propagate or not', async (t) => {
  const server = await started(t, (_, response) =>
    json(response, { '/': { 'Sys.Console': 0, 'Sys.Audit': 1 } }),
  );
  const api = client([server.endpoint]);
  t.after(() => api.close());
  assert.deepEqual(await api.permissions(), { '/': ['Sys.Audit', 'Sys.Console'] });
});

test('the error for a missing privilege names the privilege, its path and the command', async (t) => {
  const server = await started(t, (_, response) =>
    refuse(response, 403, 'Permission check failed (/vms/101, VM.PowerMgmt)'),
  );
  const api = client([server.endpoint]);
  t.after(() => api.close());
  const { message } = await failure(api.stop('pve1', 101));
  assert.match(
    message,
    /^stop of CT 101 on pve1 \(POST \S+\): token proxwarden@pve!cli lacks VM.PowerMgmt on \/vms\/101 — pveum acl modify \/vms --users proxwarden@pve --tokens 'proxwarden@pve!cli' --roles ProxWarden /,
  );
});

test('an untrusted certificate between two nodes counts as not sent, and the hint names the fix', async (t) => {
  const { endpoint } = await started(t, (_, response) =>
    refuse(response, 596, 'tls_process_server_certificate: certificate verify failed'),
  );
  const error = await failure(client([endpoint]).start('pve2', 101));
  assert.equal(error.outcome, 'not-sent');
  assert.match(error.message, /does not trust the certificate of node pve2 \(596 tls_/);
  assert.match(textOf(error.hint ?? ''), /pvecm updatecerts --force/);
});

test('the error for a 400 names the invalid parameters', async (t) => {
  const server = await started(t, (_, response) =>
    refuse(response, 400, 'Parameter verification failed.', {
      data: null,
      message: 'Parameter verification failed.\n',
      errors: { upid: 'no such task' },
    }),
  );
  const api = client([server.endpoint]);
  t.after(() => api.close());
  const error = await failure(api.taskStatus(UPID));
  assert.match(
    error.message,
    /the node has no such task \(Parameter verification failed: upid: no such task\)/,
  );
});

test('a vmid in use can be distinguished from other errors', async (t) => {
  const server = await started(t, (_, response) =>
    refuse(response, 500, "CT 201 already exists on node 'pve1'"),
  );
  const api = client([server.endpoint]);
  t.after(() => api.close());
  const error = await failure(
    api.restore('pve1', { vmid: 201, volid: 'a:b', storage: 's', description: '', tags: [], mounts: null }),
  );
  assert(isAlreadyExists(error));
  assert.equal(
    error.message,
    "restore of CT 201 on pve1 (POST /nodes/pve1/lxc): vmid 201 is already in use on pve1 (CT 201 already exists on node 'pve1')",
  );
});

test('task logs are read to their end, in pages; an unknown task has none', async (t) => {
  const all = Array.from({ length: 1203 }, (_, index) => ({ n: index + 1, t: `line ${index + 1}` }));
  const server = await started(t, (request, response) => {
    const url = new URL(request.url ?? '', 'http://x');
    if (url.pathname.includes('pve2'))
      return json(response, { n: 1, t: 'unable to open file' }, { total: 1 });
    const start = Number(url.searchParams.get('start'));
    const page = all.slice(start, start + Number(url.searchParams.get('limit')));
    return json(response, page.length === 0 ? [{ n: 1, t: 'no content' }] : page);
  });
  const api = client([server.endpoint]);
  t.after(() => api.close());
  const lines = await api.taskLog(UPID, { start: 3 });
  assert.deepEqual([lines.length, lines[0], lines.at(-1)], [1200, 'line 4', 'line 1203']);
  assert.deepEqual(await api.taskLog(UPID, { start: 1203 }), []);
  assert.deepEqual(await api.taskLog(UPID.replace('pve1', 'pve2')), []);
});

test('a refused connection counts as not sent even if the dispatcher reports that the request started', async () => {
  class Eager extends Dispatcher {
    override dispatch(options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
      const error = Object.assign(new Error(`connect to ${String(options.origin)}`), {
        code: 'ECONNREFUSED',
      });
      const controller = {
        aborted: false,
        paused: false,
        reason: null,
        abort: () => undefined,
        pause: () => undefined,
        resume: () => undefined,
      };
      handler.onRequestStart?.(controller, {});
      queueMicrotask(() => handler.onResponseError?.(controller, error));
      return true;
    }
  }
  const api = client(['https://x:8006'], { dispatcher: () => Promise.resolve(new Eager()) });
  assert.equal((await failure(api.start('pve1', 101))).outcome, 'not-sent');
});

test('an aborted call reports whether it may have been sent', async (t) => {
  const controller = new AbortController();
  const server = await started(t, () => controller.abort(new Error('SIGTERM')));
  const other = await started(t, (_, response) => json(response, VERSION));
  const api = client([server.endpoint, other.endpoint]);
  t.after(() => api.close());
  const error = await failure(api.start('pve1', 101, { signal: controller.signal }));
  assert.deepEqual([error.outcome, error.message], ['unknown', 'start of CT 101 on pve1: aborted (SIGTERM)']);
  const second = await failure(api.version({ signal: controller.signal }));
  assert.equal(second.outcome, 'not-sent');
  assert.equal(other.seen.length, 0);
});

test('a malformed token is refused without being printed', () => {
  for (const token of [
    '',
    'hunter2',
    'root@pam=hunter2',
    'root@pam!x:hunter2',
    'root@pam!x=',
    'root@pam!x=hun ter2',
  ])
    assert.throws(
      () =>
        createPveClient({
          cluster: 'home',
          endpoints: ['https://x:8006'],
          credentials: { kind: 'token', token },
          tls: { kind: 'system' },
          timeoutMs: 1,
          runtime: { clock: systemClock, dispatcher: () => Promise.reject(new Error('not asked')) },
        }),
      (error) =>
        error instanceof InputError &&
        !error.message.includes('hunter2') &&
        error.message.includes('user@realm!name=secret'),
    );
});

test('a stop is retried without overrule-shutdown where that is refused: under HA, and in early releases', async (t) => {
  const sent: string[] = [];
  const server = await serve((request, response, body) => {
    if (request.url?.endsWith('/cluster/resources') === true)
      return json(response, [
        { type: 'qemu', node: 'pve1', vmid: 201 },
        { type: 'lxc', node: 'pve1', vmid: 101 },
      ]);
    sent.push(body);
    const errors = { 'overrule-shutdown': 'Not applicable for HA resources.' };
    return body === ''
      ? json(response, UPID)
      : refuse(response, 400, 'Parameter verification failed.', { data: null, errors });
  });
  t.after(() => server.close());
  const api = client([server.endpoint]);
  t.after(() => api.close());
  await api.resources();
  for (const vmid of [201, 101]) assert.equal(await api.stop('pve1', vmid), UPID);
  assert.deepEqual(sent, ['overrule-shutdown=1', '', 'overrule-shutdown=1', '']);
});
