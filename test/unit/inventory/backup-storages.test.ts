import assert from 'node:assert/strict';
import { test } from 'node:test';
import { volidInCluster } from '../../../lib/decide/copies/clusters-and-vmids.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { StoredGuest } from '../../../lib/model/inventory/protected-guest-schema.ts';
import { folder, HEAD, linesIn } from '../../support/inventory/folder.ts';

function files(settings: string): Record<string, string> {
  return {
    'a.yaml': `${HEAD}shell: local\nguests:\n  dns: { vmid: 101, nodes: [office/pve9], checks: [ping: 10.0.0.53], ${settings} }\n`,
    'b.yaml': "cluster: office\napi: { endpoints: ['https://10.0.1.11:8006'], token: env:OFFICE }\n",
  };
}

test('storages correspond by their position in the list, also in a journal', (t) => {
  const settings = 'backup: { storage: [nas, pbs], storageIn: { office: [far, pbs] } }';
  const { guests } = loadInventory(folder(t, files(settings)), { env: {} });
  const guest = StoredGuest.parse(JSON.parse(JSON.stringify(guests['dns'])));
  assert.equal(guest.backup.storage, 'nas');
  assert.equal(volidInCluster(guest, 'office', 'nas:backup/x'), 'far:backup/x');
  assert.equal(volidInCluster(guest, 'home', 'far:backup/x'), 'nas:backup/x');
  assert.equal(volidInCluster(guest, 'office', 'pbs:backup/x'), 'pbs:backup/x');
});

test('lists that are empty, repeat an ID or do not correspond are rejected', (t) => {
  for (const [backup, problem] of [
    ['storage: []', /storage.*at least 1/],
    ['storage: [nas, nas]', /lists a storage twice/],
    ['storage: [nas, pbs], storageIn: { office: far }', /one ID for each storage/],
    ['storage: [nas, pbs], storageIn: { office: [pbs, nas] }', /uses the ID pbs for a different storage/],
  ] as const)
    assert.match(linesIn(folder(t, files(`backup: { ${backup} }`))).join('\n'), problem);
});

test('an unsupported target stays valid, with a warning', (t) => {
  const { warnings } = loadInventory(folder(t, files('failover: { identity: same-vmid }')), { env: {} });
  assert.match(
    warnings.join('\n'),
    /dns will not fail over to office\/pve9 because failover.identity: same-vmid is not supported/,
  );
});

test('the copying needs a storage per node and a local shell, and survives in a journal', (t) => {
  const copyOf = (text: string): unknown => {
    const { guests } = loadInventory(folder(t, files(text)), { env: {} });
    return StoredGuest.parse(JSON.parse(JSON.stringify(guests['dns']))).backup.copy;
  };
  assert.deepEqual(copyOf('backup: { storage: [a1, a2], copy: { bandwidth: 2MiB } }'), {
    from: 'local',
    keep: 2,
    nightly: false,
    bytesPerSecond: 2 * 1024 ** 2,
  });
  const problemsOf = (backup: string, shell = 'shell: local\n'): string => {
    const all = files(`backup: { ${backup} }`);
    return linesIn(
      folder(t, { ...all, 'a.yaml': all['a.yaml']?.replace('shell: local\n', shell) ?? '' }),
    ).join('\n');
  };
  assert.match(problemsOf('storage: a1, copy: {}'), /separate storage for each node/);
  assert.match(problemsOf('storage: [a1, local], copy: {}'), /also in backup.storage/);
  assert.match(problemsOf('storage: [a1, a2], copy: {}', ''), /shell: local/);
});
