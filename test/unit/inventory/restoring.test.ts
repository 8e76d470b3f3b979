import assert from 'node:assert/strict';
import { test } from 'node:test';
import { guestForTarget } from '../../../lib/decide/copies/clusters-and-vmids.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { StoredGuest } from '../../../lib/model/inventory/protected-guest-schema.ts';
import { container, folder, HEAD, linesOf } from '../../support/inventory/folder.ts';

const SHELL = 'shell: { ssh: { port: 2222, key: file:/etc/pw/key, knownHosts: /etc/pw/known } }\n';

function failover(text: string, more = ''): string {
  return `${HEAD}${more}containers:\n${container('dns', 101, `    failover: { ${text} }\n`)}`;
}

test('resolves restoreStorage, restoreVia, acceptLoss and the SSH shell', (t) => {
  const text = failover(
    'restoreStorage: { rootfs: local-lvm, mp0: big }, restoreVia: shell, acceptLoss: [mp1, mp1, lxc.mount.entry]',
    SHELL,
  );
  const { guests, clusters } = loadInventory(folder(t, { 'a.yaml': text }), { env: {} });
  const { restoreStorage, mountStorage, restoreVia, acceptLoss } = guests['dns']?.failover ?? {};
  assert.deepEqual(
    { restoreStorage, mountStorage, restoreVia, acceptLoss },
    {
      restoreStorage: 'local-lvm',
      mountStorage: { mp0: 'big' },
      restoreVia: 'shell',
      acceptLoss: ['mp1', 'lxc.mount.entry'],
    },
  );
  assert.deepEqual(clusters['home']?.shell, {
    kind: 'ssh',
    user: 'root',
    port: 2222,
    key: '/etc/pw/key',
    knownHosts: '/etc/pw/known',
  });
});

test('resolves shell: local, and a guest’s restoreStorage replaces the whole inherited map', (t) => {
  const text = failover('restoreStorage: fast', 'shell: local\n').replace(
    'restoreStorage: local-lvm',
    'restoreStorage: { rootfs: local-lvm, mp0: big }',
  );
  const { guests, clusters } = loadInventory(folder(t, { 'a.yaml': text }), { env: {} });
  assert.deepEqual(clusters['home']?.shell, { kind: 'local' });
  assert.equal(guests['dns']?.failover.restoreStorage, 'fast');
  assert.deepEqual(guests['dns']?.failover.mountStorage, {});
});

const WRONG: readonly (readonly [string, string, RegExp])[] = [
  [
    'a map without the root disk',
    failover('restoreStorage: { mp0: big }'),
    /has no storage for the root disk {2}add rootfs/,
  ],
  ['an invalid mount point key', failover('restoreStorage: { rootfs: a1, mp: big }'), /restoreStorage/],
  [
    'restoreVia: shell without a shell',
    failover('restoreVia: shell'),
    /restoreVia {2}needs a root shell on the nodes of home {2}add shell: /,
  ],
  [
    'lxc-stop without a shell',
    `${HEAD}nodes: { pve2: { orphans: stop } }\ncontainers:\n${container('dns', 101)}`,
    /nodes\.pve2\.orphans {2}needs a root shell/,
  ],
  [
    'orphans: reboot for the whole cluster',
    `${HEAD}orphans: reboot\ncontainers:\n${container('dns', 101)}`,
    /orphans {2}reboot can only be set per node {2}write it under nodes/,
  ],
  ['an unknown restoreVia', failover('restoreVia: shel'), /did you mean shell\?/],
  [
    'an invalid acceptLoss entry',
    failover('acceptLoss: [rootfs]'),
    /must be a mount point \(mp0\), a disk \(scsi1\), a device/,
  ],
  [
    'an SSH key in the file itself',
    failover('auto: true', 'shell: { ssh: { key: "BEGIN KEY" } }\n'),
    /must be file:PATH with an absolute path/,
  ],
  [
    'a user with an option in it',
    failover('auto: true', 'shell: { ssh: { user: "-oX" } }\n'),
    /must be a user/,
  ],
  ['an unknown kind of shell', failover('auto: true', 'shell: remote\n'), /shell/],
];
for (const [what, text, wanted] of WRONG)
  test(`refuses ${what}`, (t) => {
    const lines = linesOf(t, text);
    assert.equal(lines.length, 1, lines.join('\n'));
    assert.match(lines[0] ?? '', wanted);
    assert.doesNotMatch(lines[0] ?? '', /BEGIN KEY/);
  });

test('the most specific layer that names a storage for a node determines the restore storage there', (t) => {
  const storagesOf = (own: string): unknown => {
    const text = failover(own).replace(
      'restoreStorage: local-lvm',
      'restoreStorage: local-lvm, restoreStorageOn: { pve2: local-zfs }',
    );
    const guest = loadInventory(folder(t, { 'a.yaml': text }), { env: {} }).guests['dns'];
    assert.ok(guest !== undefined);
    assert.deepEqual(StoredGuest.parse(guest).failover, guest.failover);
    return ['pve2', 'pve3'].map((node) => {
      const { restoreStorage, mountStorage } = guestForTarget(guest, { cluster: 'home', node }).failover;
      return [restoreStorage, ...Object.values(mountStorage)].join('+');
    });
  };
  assert.deepEqual(storagesOf(''), ['local-zfs', 'local-lvm']);
  assert.deepEqual(storagesOf('restoreStorage: fast'), ['fast', 'fast']);
  assert.deepEqual(storagesOf('restoreStorageOn: { pve3: { rootfs: ssd, mp0: hdd } }'), [
    'local-zfs',
    'ssd+hdd',
  ]);
  assert.deepEqual(storagesOf('restoreStorage: fast, restoreStorageOn: { home/pve2: ssd }'), ['ssd', 'fast']);
});
