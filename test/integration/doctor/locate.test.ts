/** `audit` locates what a failover needs, or reports that it could not. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import * as z from 'zod';
import { Stage } from '../../support/harness/stage.ts';
import { WorldFile } from '../../support/harness/world.ts';

const Audit = z.object({
  nodes: z.array(
    z.object({
      node: z.string(),
      containers: z.array(z.object({ outcome: z.string() })),
      alertsLost: z.object({ text: z.string() }).optional(),
    }),
  ),
  notVerified: z.array(z.object({ key: z.string() })),
});

const INVENTORY = `cluster: home
api: { endpoints: ['https://10.0.0.11:8006', 'https://10.0.0.12:8006'], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults: { backup: { storage: nas }, failover: { auto: true, restoreStorage: local, proof: offline-accepted } }
guests: { web: { vmid: 101, nodes: [pve2], checks: [http: 'http://10.0.0.101/'] } }
`;

interface Setup {
  readonly server?: string;
  /** The address of an unprotected container on pve1. */
  readonly neighbor?: string;
  /** pve1 has a VM whose address is unknown. */
  readonly hasVm?: boolean;
  /** The content of the file with the only notification target's URL. */
  readonly url?: string;
}

/** What `audit` reports for pve1. */
async function audit(t: TestContext, { server = '10.0.0.9', neighbor = '10.0.0.102', hasVm, url }: Setup) {
  const world = WorldFile.parse({
    storages: [
      { id: 'local', content: ['rootdir', 'images'] },
      { id: 'nas', type: 'nfs', content: ['backup'], shared: true, server },
    ],
    containers: [
      { vmid: 101, name: 'web', node: 'pve1', serves: ['http 10.0.0.101:80'] },
      { vmid: 102, name: 'neighbor', node: 'pve1', serves: [`http ${neighbor}:80`] },
    ],
    vms: hasVm === true ? [{ vmid: 201, name: 'appliance', node: 'pve1' }] : [],
    backups: [{ vmid: 101, age: '4h' }],
  });
  const stage = new Stage(world, { inventory: INVENTORY });
  t.after(() => stage.close());
  if (url !== undefined) {
    const file = join(stage.folder, 'url');
    writeFileSync(file, url, { mode: 0o600 });
    stage.inventory(`${INVENTORY}notify: { to: [ntfy: 'file:${file}'] }\n`);
  }
  const { nodes, notVerified } = Audit.parse(await stage.json(['audit']));
  const { containers = [], alertsLost } = nodes.find(({ node }) => node === 'pve1') ?? {};
  return {
    outcome: containers[0]?.outcome,
    alerts: alertsLost?.text,
    doubts: notVerified.map(({ key }) => key),
  };
}

const STORAGES: readonly (readonly [string, Setup, string, string[]])[] = [
  ['on another machine', {}, 'automatic', []],
  ['at the loopback address', { server: '127.0.0.1' }, 'stays-down', []],
  ['under the name of the node', { server: 'pve1.invalid' }, 'stays-down', []],
  [
    "behind the nodes' gateway, which is a guest",
    { server: '10.9.0.9', neighbor: '10.0.0.254' },
    'stays-down',
    [],
  ],
  ['under a name that only the nodes know', { server: 'nas.invalid' }, 'automatic', ['storage']],
  ['that may be a VM without a guest agent', { hasVm: true }, 'automatic', ['storage']],
];

for (const [where, setup, outcome, doubts] of STORAGES)
  test(`a backup server ${where}`, async (t) => {
    assert.deepEqual(await audit(t, setup), { outcome, alerts: undefined, doubts });
  });

test('a notification target with a secret URL is located, and no part of the URL is printed', async (t) => {
  assert.equal((await audit(t, { url: 'http://10.0.0.25/topic' })).alerts, undefined);
  const { alerts = '' } = await audit(t, { url: 'http://10.0.0.102/topic' });
  assert.match(alerts, /runs in neighbor/);
  assert.doesNotMatch(alerts, /topic|10\.0\.0\.102/);
  assert.deepEqual((await audit(t, { url: '' })).doubts, ['notification']);
});
