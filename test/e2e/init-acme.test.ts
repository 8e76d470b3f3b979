/** `init` on nodes with ACME certificates: publicly trusted, for a name only, and replaced every few weeks. */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import * as z from 'zod';
import { Lab } from '../../lib/lab/lab.ts';
import { startLabServer } from '../../lib/lab/sockets/server.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { SECRET, TOKEN } from '../integration/cli/init-cluster.ts';
import { proxwarden, told } from '../support/e2e/stage.ts';
import { countingHex } from '../support/lab/world.ts';
import { identity, tempFolder, type Identity } from '../support/observe/probe-helpers.ts';
import { network } from './init-stage.ts';

const DAY_MS = 86_400_000;
const Report = z.object({
  findings: z.array(z.object({ id: z.string(), name: z.string() })),
  subjects: z.array(z.object({ kind: z.string(), level: z.string() })),
});
const linux = { skip: process.platform !== 'linux' && 'only Linux has 127/8' };

async function acmeCluster(t: TestContext, firstName: string) {
  const folder = tempFolder(t);
  const authority = await identity({ isCa: true, common: 'ACME', until: Date.now() + 900 * DAY_MS });
  writeFileSync(join(folder, 'roots.pem'), authority.cert);
  const at = network();
  const nodes = [1, 2, 3].map((n) => ({ name: `pve${n}`, ip: at(200 + n), fingerprint: '' }));
  const world = {
    cluster: 'home',
    nodes,
    storages: [
      { id: 'local', path: '/x', content: ['rootdir'] },
      { id: 'nas', path: '/y', content: ['backup'], shared: true },
    ],
    containers: [{ vmid: 101, node: 'pve1', hostname: 'web', running: true, ip: `${at(101)}/24` }],
    jobs: [{ id: 'nightly', storage: 'nas', schedule: '21:00' }],
    tokens: [{ id: 'proxwarden@pve!cli', secret: SECRET, privileges: { '/': ['*'] } }],
  };
  const lab = new Lab({ clock: systemClock, randomHex: countingHex(), world });
  const servers = new Map<string, Awaited<ReturnType<typeof startLabServer>>>();
  t.after(async () => {
    for (const server of servers.values()) await server.close();
    lab.close();
  });
  const host = firstName === 'localhost' ? '127.0.0.1' : at(201);
  let port = 0;
  /** Gives each node a new certificate. `ca` null: self-signed. */
  async function issue(ca: Identity | null = authority, prefix = ''): Promise<void> {
    for (const [index, node] of nodes.entries()) {
      await servers.get(node.name)?.close();
      const name = `${prefix}${index === 0 ? firstName : `${node.name}.example.org`}`;
      const until = Date.now() + 90 * DAY_MS;
      const tls = await identity({ ...(ca === null ? {} : { ca }), common: name, names: [name], until });
      node.fingerprint = new X509Certificate(tls.cert).fingerprint256;
      const address = index === 0 ? { host, port } : { host: node.ip, port: 8006 };
      const server = await startLabServer({ lab, nodes: [{ name: node.name, ...address }], tls });
      servers.set(node.name, server);
      if (index === 0) port = server.ports[node.name] ?? 0;
    }
  }
  await issue();
  const env = { TOKEN, NODE_EXTRA_CA_CERTS: join(folder, 'roots.pem') };
  const run = (...words: string[]) =>
    proxwarden([...words, '--inventory', 'inventory', '--state', 'state'], { cwd: folder, env });
  return {
    nodes,
    issue,
    run,
    file: join(folder, 'inventory', 'home.yaml'),
    async init(...trust: string[]): Promise<void> {
      const endpoint = `https://${firstName === 'localhost' ? firstName : host}:${port}`;
      const ran = await run('init', '--endpoint', endpoint, '--token', 'env:TOKEN', '--skip-ports', ...trust);
      assert.equal(ran.code, 0, told(ran));
    },
    async doctor() {
      const { findings, subjects } = Report.parse(JSON.parse((await run('doctor', '--json')).stdout));
      return {
        usable: subjects.filter(({ kind, level }) => kind === 'endpoint' && level === 'ok').length,
        tls: findings.map(({ id }) => id).filter((id) => id.startsWith('tls-')),
      };
    },
  };
}

test(
  'accepts a renewed certificate, but refuses a self-signed one and one for another name',
  linux,
  async (t) => {
    const cluster = await acmeCluster(t, 'pve1.example.org');
    await cluster.init('--fingerprint', cluster.nodes[0]?.fingerprint ?? '');
    await cluster.issue();
    assert.deepEqual(await cluster.doctor(), { usable: 3, tls: [] });

    const text = readFileSync(cluster.file, 'utf8');
    const pins = cluster.nodes.map(({ fingerprint }) => fingerprint).join(', ');
    writeFileSync(cluster.file, text.replace(/names:(\n +- .*)+/, `fingerprint: [${pins}]`));
    assert.deepEqual((await cluster.doctor()).tls, Array(3).fill('tls-expires'));
    writeFileSync(cluster.file, text);

    const refused = { usable: 0, tls: Array(3).fill('tls-mismatch') };
    await cluster.issue(null);
    assert.deepEqual(await cluster.doctor(), refused);
    await cluster.issue(undefined, 'other.');
    assert.deepEqual(await cluster.doctor(), refused);
  },
);

test('a node given by name yields the endpoints of all nodes', linux, async (t) => {
  const cluster = await acmeCluster(t, 'localhost');
  await cluster.init('--system-roots');
  await cluster.issue();
  assert.deepEqual(await cluster.doctor(), { usable: 3, tls: [] });
});

for (const [key, signer] of [
  ['names', undefined],
  ['fingerprint', null],
] as const)
  test(
    `doctor prints a working tls.${key} for certificates that the inventory's CA does not cover`,
    linux,
    async (t) => {
      const cluster = await acmeCluster(t, 'pve1.example.org');
      await cluster.init('--fingerprint', cluster.nodes[0]?.fingerprint ?? '');
      await cluster.issue(signer);
      const text = readFileSync(cluster.file, 'utf8');
      const use = (setting: string): void =>
        writeFileSync(cluster.file, text.replace(/names:(\n +- .*)+/, setting));
      writeFileSync(join(cluster.file, '..', 'ca.pem'), (await identity({ isCa: true, common: 'PVE' })).cert);
      use('ca: ca.pem');
      const { stdout } = await cluster.run('doctor', '--json');
      assert.doesNotMatch(stdout, /\{ ca:|insecure/);
      const [, setting = ''] = /set tls: \{ (.*?) \}/.exec(stdout) ?? [];
      assert.ok(setting.startsWith(key), stdout);
      use(setting);
      assert.deepEqual(await cluster.doctor(), { usable: 3, tls: [] });
    },
  );
