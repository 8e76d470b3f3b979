import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { StorageSetting } from '../../../../lib/model/cluster/storage.ts';
import type { Inspection } from '../../../../lib/pve/resources/inspect.ts';
import { client, json, serve } from '../../../support/pve/harness.ts';

const LOCAL = { storage: 'local', type: 'dir', path: '/var/lib/vz' };
const NAS = { storage: 'nas', type: 'nfs', server: 'nas.invalid', export: '/backups' };

async function answering(t: TestContext, data: unknown): Promise<Inspection> {
  const server = await serve((_, response) => json(response, data));
  t.after(() => server.close());
  const api = client([server.endpoint]);
  t.after(() => api.close());
  return api.inspect;
}

test('reads the folder of backups from an object, and from the text of Proxmox VE 9.3', async (t) => {
  for (const [folders, folder] of [
    [{ backup: 'dumps', iso: 'isos' }, 'dumps'],
    ['backup=dumps,iso=isos', 'dumps'],
    ['iso=backup=x,backup=a=b/c', 'a=b/c'],
    ['iso=isos', 'dump'],
    ['', 'dump'],
  ] as const) {
    const [local] = await (await answering(t, [{ ...LOCAL, 'content-dirs': folders }])).storages();
    assert.equal(local?.location.directory, `/var/lib/vz/${folder}`);
  }
});

const UNREADABLE: Record<StorageSetting, readonly [field: string, value: unknown, type?: string]> = {
  shared: ['shared', 'partly'],
  disabled: ['disable', 'partly'],
  sparse: ['sparse', 'auto', 'zfspool'],
  retention: ['prune-backups', 'keep-last=many'],
  encryptionKey: ['encryption-key', {}, 'pbs'],
  maxProtected: ['max-protected-backups', 'unlimited'],
  nodes: ['nodes', { pve1: 1 }],
  server: ['server', ['a', 'b']],
  mount: ['is_mountpoint', {}],
  location: ['content-dirs', 'backup:dumps'],
};
const SETTINGS = Object.keys(UNREADABLE).filter((key): key is StorageSetting => key in UNREADABLE);

for (const setting of SETTINGS) {
  const [field, value, type = 'dir'] = UNREADABLE[setting];
  test(`an unreadable ${field} is no default, and leaves other settings and storages readable`, async (t) => {
    const inspect = await answering(t, [NAS, { ...LOCAL, type, [field]: value }]);
    const error = { name: 'RequestError', message: new RegExp(`${field} of local: `) };
    await assert.rejects(inspect.storages(), error);
    await assert.rejects(inspect.storages({ settings: [setting] }), error);
    await assert.rejects(inspect.storages({ settings: [setting], only: 'local' }), error);

    await assert.rejects(inspect.storages({ isNeeded: (storage) => storage === 'local' }), error);
    const choices = await inspect.storages({ isNeeded: (storage) => storage === 'nas' });
    assert.deepEqual(
      choices.map(({ storage }) => storage),
      ['nas'],
    );

    const isPartOfLocation = setting === 'server' || setting === 'mount';
    const others = SETTINGS.filter((each) => each !== setting && (!isPartOfLocation || each !== 'location'));
    const listed = await inspect.storages({ settings: others });
    assert.deepEqual(
      listed.map(({ storage }) => storage),
      ['nas', 'local'],
    );
    const alone = await inspect.storages({ only: 'nas' });
    assert.deepEqual(
      alone.map(({ location }) => location.directory),
      ['/backups/dump'],
    );
  });
}

test('ignores the options of another plugin that have the names of ZFS and backup server options', async (t) => {
  const foreign = { storage: 'san', type: 'vendor', sparse: 'auto', port: [1, 2], 'encryption-key': {} };
  assert.equal((await (await answering(t, [NAS, foreign])).storages()).length, 2);
});

test('a storage is not absent while a row has no name', async (t) => {
  const inspect = await answering(t, [NAS, { type: 'dir' }]);
  await assert.rejects(inspect.storages({ only: 'local' }), /storage of row 2/);
});
