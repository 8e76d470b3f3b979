/**
 * Checks every request that the client can make against PVE's own API schema: the method and path must be known, all parameters
 * known and valid, and all required ones present. Nothing can be forgotten: every method of the client must have been called,
 * every `…Call` of calls.ts must have run, and every path in the sources must have been requested.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { PARAMETERS } from '../../../lib/lab/api/params-table.ts';
import { heldAt, type Privileges } from '../../../lib/model/cluster/privileges.ts';
import { DRILL_POOL, grantsFor, privilegesOf } from '../../../lib/model/cluster/roles.ts';
import { isDrillVmid } from '../../../lib/model/copies/drill.ts';
import * as calls from '../../../lib/pve/calls.ts';
import { getOwn } from '../../../lib/util/lists.ts';
import { password } from '../../secrets.ts';
import { fc } from '../../seeded.ts';
import { count } from '../../support/contract/count.ts';
import { client, json, serve, UPID, type TestServer } from '../../support/pve/harness.ts';
import { assertGenerated, markdownTable } from '../docs/generated.ts';
import { complaints, described, loadSchema, type SchemaEntry, type Sent } from './api-schema.ts';
import { DRIVES, VOLID } from './drives.ts';
import { functionsThatRan, pathsInSources, recorded } from './seen-calls.ts';

/** A server that accepts and records every request. */
async function listener(sent: Sent[]): Promise<TestServer> {
  return serve((request, response, body) => {
    const url = request.url ?? '';
    sent.push({ method: request.method ?? '', url, body });
    // guestDetail asks for tasks only of a stopped container.
    if (url.endsWith('/cluster/backup')) return json(response, [{ id: 'nightly' }]);
    if (url.endsWith('/cluster/resources'))
      return json(response, [
        { type: 'qemu', node: 'pve1', vmid: 201 },
        { type: 'node', node: 'pve3', status: 'unknown' },
        { type: 'storage', node: 'pve3', storage: 'local', status: 'unknown', shared: 0, content: 'rootdir' },
      ]);
    if (url.endsWith('/status/current')) return json(response, { status: 'stopped' });
    if (/\/(config|nodes\/pve2\/status)$/.test(url) && request.method === 'GET') return json(response, {});
    if (
      request.method === 'GET' &&
      /\/(tasks|resources|groups|rules|content|netstat|network)(\?|$)/.test(url)
    )
      return json(response, []);
    return json(response, UPID);
  });
}

/** The errors of the sent requests according to the schema, and the parameters that 8.4 doesn't know according to the lab's table. */
function wrongWith(sent: readonly Sent[]): string[] {
  const schema = loadSchema();
  return sent.flatMap((request) =>
    [...complaints(schema, request), ...newTo8(schema, request)].map(
      (text) => `${request.method} ${request.url}: ${text}`,
    ),
  );
}

function newTo8(schema: readonly SchemaEntry[], request: Sent): string[] {
  const { entry } = described(schema, request) ?? {};
  const table = getOwn(PARAMETERS, `${entry?.method ?? ''} ${entry?.path ?? ''}`) ?? '';
  const given = new Set([
    ...new URL(request.url, 'http://x').searchParams.keys(),
    ...new URLSearchParams(request.body).keys(),
  ]);
  return [...table.matchAll(/([\w-]+)!?@9/g)].flatMap(([, name = '']) =>
    given.has(name) ? [`8.4 does not know ${name}`] : [],
  );
}

/**
 * Checks that the client never sends requests that overwrite a guest, and never asks for the next free vmid, which two hosts
 * would both take. The schema allows them.
 */
function neverSent(sent: readonly Sent[]): void {
  for (const { method, url, body } of sent) {
    assert.doesNotMatch(
      `${url}&${body}`,
      /[?&](force|start=1|unique|skiplock|purge|destroy-unreferenced-disks)\b/,
      `${method} ${url} ${body}`,
    );
    assert.doesNotMatch(url, /nextid/, `${method} ${url}`);
  }
}

/** The manual's list of API calls: each path of the schema that was requested, with its methods. */
function tableOfCalls(sent: readonly Sent[]): string {
  const schema = loadSchema();
  const entries = [...new Set(sent.flatMap((request) => described(schema, request)?.entry ?? []))];
  const methodsOf = (path: string): string[] =>
    entries.filter((entry) => entry.path === path).map(({ method }) => method);
  const paths = [...new Set(entries.map(({ path }) => path))].toSorted();
  return markdownTable(
    ['path', 'methods'],
    paths.map((path) => [`\`${path}\``, methodsOf(path).toSorted().join(', ')]),
  );
}

test('PVE’s schema allows every request of the client, and the manual lists them', async (t) => {
  const sent: Sent[] = [];
  const server = await listener(sent);
  t.after(() => server.close());
  const real = client([server.endpoint]);
  t.after(() => real.close());
  const { api, called, methods } = recorded(real);
  const ran = await functionsThatRan(async () => {
    for (const [method, drives] of Object.entries(DRIVES))
      for (const drive of drives) {
        const before = sent.length;
        // Some replies don't fit the calls, but only the sent requests count.
        await drive(api).catch(() => undefined);
        assert(sent.length > before, `${method} sent nothing`);
      }
  });
  const user = client([server.endpoint], {
    credentials: { kind: 'password', user: 'proxwarden@pve', password: password() },
  });
  await user.version().catch(() => undefined);
  await user.close();
  const add = 'add them to DRIVES (drives.ts)';
  const forgotten = methods.filter(
    (name) =>
      !called.has(name) &&
      !/^(useEndpoint|skipped|unansweredReads|failedReads|expectGuests|expectNodes|close)$/.test(name),
  );
  assert.deepEqual(forgotten, [], `methods of the client that were not called: ${add}`);
  const calls_ = Object.keys(calls).filter((name) => name.endsWith('Call'));
  assert(calls_.length > 5);
  assert.deepEqual(
    calls_.filter((name) => !ran.has(name)),
    [],
    `calls of lib/pve/calls.ts that no method made: ${add}`,
  );
  const asked = sent.map(({ url }) => (url.split('?')[0] ?? '').replace('/api2/json', ''));
  assert.deepEqual(
    pathsInSources()
      .filter(({ matches }) => !asked.some((path) => matches(path)))
      .map(({ text }) => text),
    [],
    `paths in the sources that were never requested: ${add}`,
  );
  assert(sent.some(({ url }) => url.includes('/tasks?')));
  assert.deepEqual(wrongWith(sent), []);
  neverSent(sent);
  assertGenerated('docs/dev/proxmox.md', 'calls', tableOfCalls(sent));
  const different = new Set(sent.map(({ method, url }) => `${method} ${url.split('?')[0] ?? ''}`));
  count(
    t,
    `Client: ${sent.length} requests conform to the API schema (${different.size} distinct calls, ${methods.length} methods)`,
  );
});

type Check = readonly unknown[];

/** Whether a caller with these privileges passes the schema's check of a call: `['perm', '/vms/{vmid}', ['VM.Audit']]`, `['or', …]`. */
function passes(check: Check, held: Privileges, values: ReadonlyMap<string, string>): boolean {
  const [kind, ...rest] = check;
  const parts = z.array(z.array(z.unknown())).safeParse(rest).data ?? [];
  if (kind === 'and') return parts.every((part) => passes(part, held, values));
  if (kind === 'or') return parts.some((part) => passes(part, held, values));
  const [path, names, any] = z
    .tuple([z.string(), z.array(z.string())])
    .rest(z.unknown())
    .parse(rest);
  const at = path.replaceAll(/\{(\w+)\}/g, (_, name: string) => values.get(name) ?? '');
  const inPool = isDrillVmid(Number(values.get('vmid'))) ? heldAt(held, `/pool/${DRILL_POOL}`) : new Set();
  const has = (name: string): boolean => heldAt(held, at).has(name) || inPool.has(name);
  return any === 'any' ? names.some(has) : names.every(has);
}

/** Only root uses `accounts.`; the privileges for the others are granted manually. */
const BY_ROOT = /^(?:accounts|powerNode|setOnbootDelay)$/;

test('the roles that init creates have the privileges that the schema requires for each call', async (t) => {
  const held: Record<string, Record<string, boolean>> = {};
  for (const { path, role, propagate } of grantsFor(['nas', 'pbs', 'local'], [], {
    isPaired: true,
    changesBridges: true,
  }))
    for (const name of privilegesOf(role)) (held[path] ??= {})[name] = propagate;
  // A path that Proxmox VE always lists, too.
  held['/nodes'] = Object.fromEntries(Object.entries(held['/'] ?? {}).filter(([, propagates]) => propagates));
  const sent: Sent[] = [];
  const server = await listener(sent);
  t.after(() => server.close());
  const api = client([server.endpoint]);
  t.after(() => api.close());
  for (const [method, drives] of Object.entries(DRIVES))
    if (!BY_ROOT.test(method)) for (const drive of drives) await drive(api).catch(() => undefined);
  const schema = loadSchema();
  const refused = sent.flatMap((request) => {
    const { entry, values } = described(schema, request) ?? {};
    const check = entry?.permissions?.check;
    return entry === undefined || check === undefined || passes(check, held, values ?? new Map())
      ? []
      : [`${entry.method} ${entry.path}: ${JSON.stringify(check)}`];
  });
  assert.deepEqual([...new Set(refused)], []);
});

/** Texts that look like something else: numbers, templates, escapes, other scripts, all kinds of line breaks. */
const HOSTILE = [
  '0',
  '1e3',
  '9',
  '007',
  '\\',
  '\\\\n',
  '{{guestname}} {{nosuch}}',
  'a\r\nb',
  '<b onclick="x()">HTML</b>',
  '%41%zz',
  '+1 &a=b;c',
  'Ünïcödé \u{1F4A5}',
  '\u202Etxt.exe',
];
const text = fc.oneof(
  fc.constantFrom(...HOSTILE),
  fc.string({ unit: 'grapheme', maxLength: 3000 }),
  fc.array(fc.constantFrom(...HOSTILE), { maxLength: 200 }).map((parts) => parts.join(' ')),
);
const tag = fc.stringMatching(/^[a-z0-9_][a-z0-9_\-+.]{0,30}$/);

test('no user-supplied text produces a request that the schema forbids', async (t) => {
  const sent: Sent[] = [];
  const server = await listener(sent);
  t.after(() => server.close());
  const api = client([server.endpoint]);
  t.after(() => api.close());
  await fc.assert(
    fc.asyncProperty(
      text,
      fc.array(tag, { maxLength: 5 }),
      fc.integer({ min: 100, max: 999_999_999 }),
      async (words, tags, vmid) => {
        sent.length = 0;
        const description = words.slice(0, 8000);
        await api.vzdump('pve1', { vmid, storage: 'nas', mode: 'snapshot', notes: words });
        await api.setConfig('pve1', vmid, { tags, description });
        await api.restore('pve1', { vmid, volid: VOLID, storage: 'nas', description, tags, mounts: null });
        assert.deepEqual(wrongWith(sent), []);
        neverSent(sent);
        for (const { body } of sent) {
          const template = new URLSearchParams(body).get('notes-template');
          if (template !== null) assert.deepEqual(templateProblems(template), [], template);
        }
      },
    ),
    { numRuns: 60 },
  );
});

/** The errors for which PVE::VZDump refuses a template that the schema allows [source]. */
function templateProblems(template: string): string[] {
  const escapes = [...template.matchAll(/\\(.?)/gs)].filter(([, next]) => next !== 'n' && next !== '\\');
  const unknown = [...template.matchAll(/\{\{([^\s{}]+)\}\}/g)];
  return [
    ...(template.includes('\n') ? ['a line break'] : []),
    ...escapes.map(([found]) => `escape ${found}`),
    ...unknown.map(([found]) => `variable ${found}`),
  ];
}

test('the schema check detects invalid requests', () => {
  const schema = loadSchema();
  const find = (method: string, url: string, body: Record<string, string> | string = ''): string[] =>
    complaints(schema, {
      method,
      url: `/api2/json${url}`,
      body: typeof body === 'string' ? body : new URLSearchParams(body).toString(),
    });
  const lxc = { vmid: '101', ostemplate: VOLID };
  const cases: readonly (readonly [found: string[], expected: RegExp])[] = [
    [find('GET', '/nodes/pve1/nonsense'), /^there is no such call$/],
    [find('POST', '/nodes/pve1/lxc/101/status/start', 'now=1'), /^now is an unknown parameter$/],
    [find('POST', '/nodes/pve1/lxc/99/status/start'), /^vmid: 99 is out of range$/],
    [find('POST', '/nodes/pve1/lxc/1e3/status/start'), /^vmid: 1e3 is not an integer$/],
    [find('PUT', '/nodes/pve1/lxc/101/config', 'onboot=true'), /^onboot: true is not a boolean$/],
    [find('PUT', '/nodes/pve1/lxc/101/config', 'onboot=1&onboot=0'), /^onboot is given twice$/],
    [find('POST', '/nodes/pve1/lxc', 'vmid=101'), /^ostemplate is missing$/],
    [find('POST', '/nodes/pve1/vzdump', 'mode=fast'), /^mode: fast is not in the list$/],
    [find('POST', '/nodes/pve1/vzdump', 'notes-template=x'), /^notes-template needs storage$/],
    [find('DELETE', '/nodes/pve1/lxc/101', 'purge=1'), /^a DELETE with a body is refused$/],
    [find('GET', '/nodes/pve%201/lxc'), /^node: "pve 1" is not a valid pve-node$/],
    [find('PUT', '/nodes/pve1/lxc/101/config', { tags: 'a;ü' }), /^tags: .* is not a valid pve-tag-list$/],
    [
      find('PUT', '/nodes/pve1/lxc/101/config', { delete: 'tags,-' }),
      /^delete: .* is not a valid pve-configid-list$/,
    ],
    [find('POST', '/nodes/pve1/lxc', { ...lxc, net0: 'name=eth0,mtu=1' }), /^net0: mtu: 1 is out of range$/],
    [find('POST', '/nodes/pve1/lxc', { ...lxc, net0: 'bridge=vmbr0' }), /^net0: name is missing$/],
    [
      find('POST', '/nodes/pve1/lxc', { ...lxc, net0: 'name=eth0,ip=10.0.0.1' }),
      /^net0: ip: "10\.0\.0\.1" is not a valid pve-ipv4-config$/,
    ],
    [
      find('POST', '/nodes/pve1/lxc', { ...lxc, rootfs: 'local-lvm:8,sise=8G' }),
      /^rootfs: sise is an unknown parameter$/,
    ],
    [find('POST', '/nodes/pve1/lxc', { ...lxc, mp0: 'local-lvm:8' }), /^mp0: mp is missing$/],
    [
      find('POST', '/nodes/pve1/vzdump', { 'prune-backups': 'keep-all=1,keep-last=2' }),
      /^prune-backups: .* is not a valid prune-backups$/,
    ],
    [
      find('POST', '/cluster/ha/rules', {
        rule: 'pw',
        type: 'resource-affinity',
        resources: 'ct:101',
        nodes: 'pve1',
      }),
      /^nodes is not for type resource-affinity$/,
    ],
    [
      find('POST', '/nodes/pve1/lxc', { ...lxc, description: 'x'.repeat(8193) }),
      /^description: it is too long/,
    ],
  ];
  for (const [found, expected] of cases) {
    assert.equal(found.length, 1, found.join('; '));
    assert.match(found[0] ?? '', expected);
  }
  assert.deepEqual(
    find('POST', '/nodes/pve1/lxc', {
      ...lxc,
      net0: 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:01:01,ip=10.0.0.1/24,ip6=auto,link_down=1,type=veth',
      rootfs: 'local-lvm:8',
      mp0: 'nas:8,mp=/data,backup=1',
      features: 'nesting=1,keyctl=1',
      nameserver: '10.0.0.1 fe80::1%eth0',
    }),
    [],
  );
});
