/** The inventory that an installation on one host gets when all nodes share it. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { ownCluster, withMembers } from '../../../lib/features/setup/install/nodes/own-cluster.ts';
import { sharedConfigOf } from '../../../lib/features/setup/install/nodes/shared-config.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { secretLocations } from '../../../lib/inventory/secret-locations.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';
import { guest, write } from '../sync/repository.ts';

const LOCAL = {
  name: 'corosync-name',
  self: 'pve1',
  members: [1, 2].map((n) => ({ name: `pve${n}`, ip: `10.0.0.1${n}`, isOnline: true })),
};

test('every kind of secret moves, the shell becomes local, and a joined node is added once', (t) => {
  const [dir, outside, shared] = [tempFolder(t), tempFolder(t), tempFolder(t)];
  write(outside, { secret: 'token', 'ca.pem': 'authority', key: 'unused' });
  write(dir, {
    secret: 'relative',
    'web.yaml': guest('web', 101),
    'home.yaml': `cluster: home # a comment
api: { endpoints: ['https://10.0.0.11:8006'], token: "file:${outside}/secret", tls: { ca: ${outside}/ca.pem } }
shell: { ssh: { key: 'file:${outside}/key' } }
nodes: { pve1: { fence: [manual] } }
notify: { to: [webhook: file:secret, ntfy: env:TOPIC] }
`,
  });
  const inventory = loadInventory(dir);
  const cluster = ownCluster(inventory, LOCAL) ?? assert.fail();
  assert.equal(
    ownCluster(inventory, { ...LOCAL, members: [{ name: 'pve1', ip: '10.9.0.11', isOnline: true }] }),
    undefined,
  );
  const edit = (name: string, text: string): string =>
    name === 'home.yaml' ? withMembers(text, cluster, LOCAL) : text;
  assert.throws(() => sharedConfigOf(inventory, {}, edit), /TOPIC.* not set/);
  const config = sharedConfigOf(inventory, { TOPIC: 'from-a-variable' }, edit);
  for (const [path, text] of config) writeFileSync(join(shared, basename(path)), text);

  const moved = loadInventory(shared);
  const contents = secretLocations(moved).files.map((path) => config.get(path)?.trim());
  assert.deepEqual(new Set(contents), new Set(['token', 'authority', 'relative', 'from-a-variable']));
  assert.equal(config.size, 6);
  const home = moved.clusters['home'] ?? assert.fail();
  assert.deepEqual(
    [home.shell, home.endpoints.at(-1), home.nodes['pve2']?.fence],
    [{ kind: 'local' }, 'https://10.0.0.12:8006', home.nodes['pve1']?.fence],
  );
  const text = config.get('/etc/pve/priv/proxwarden/inventory/home.yaml') ?? '';
  assert.match(text, /# a comment/);
  assert.equal(withMembers(text, home, LOCAL), text);
});
