import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decide } from '../../../../lib/decide/decide.ts';
import { guestIssues, restoreTarget } from '../../../../lib/decide/placement/guest-issues.ts';
import type { RestoreTarget } from '../../../../lib/decide/placement/issue.ts';
import { explicitMounts } from '../../../../lib/decide/placement/mounts.ts';
import { targetIssues } from '../../../../lib/decide/placement/node-issues.ts';
import type { ArchivedConfig, Bridge, Mount } from '../../../../lib/model/cluster/guest-config.ts';
import type { StorageView } from '../../../../lib/model/cluster/storage.ts';
import type { ProtectedGuest } from '../../../../lib/model/inventory/inventory.ts';
import { textOf } from '../../../../lib/util/advice.ts';
import type { Draft } from '../../../draft.ts';
import { archivedOf, backupOf, configOf, containerOf, GIB, lineOf } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

const VMBR0: Bridge = { name: 'vmbr0', vlanAware: false, hasPort: true, vids: null };

function targetOf(patch: Partial<RestoreTarget> = {}): RestoreTarget {
  const seen = restoreTarget(world().view, 'pve2');
  return { ...seen, bridges: [VMBR0], machine: 'x86_64', maySysModify: false, mayNameDisks: true, ...patch };
}

function mountOf(patch: Partial<Mount> = {}): Mount {
  return {
    key: 'mp0',
    kind: 'volume',
    source: 'local:101/vm-101-disk-1.raw',
    path: '/data',
    bytes: GIB,
    backup: true,
    options: {},
    ...patch,
  };
}

const BIND = mountOf({ kind: 'bind', source: '/srv/data', bytes: null, backup: false });
const UNSAVED = mountOf({ backup: false });
const ROOT = mountOf({ key: 'rootfs', path: '/', bytes: 8 * GIB });

interface Row {
  readonly archived?: Partial<Draft<ArchivedConfig>>;
  readonly mounts?: readonly Mount[];
  readonly failover?: Partial<ProtectedGuest['failover']>;
  readonly target?: Partial<RestoreTarget>;
}

function issuesOf({ archived = {}, mounts, failover = {}, target = {} }: Row): string[] {
  const config = configOf({ ...archived, ...(mounts === undefined ? {} : { mounts: [ROOT, ...mounts] }) });
  const [guest, there] = [containerOf({ failover }), targetOf(target)];
  return [...guestIssues(guest, config, there), ...targetIssues(guest, config, there)].map(
    ({ severity, what, fix }) => `${severity}: ${what}${fix === null ? '' : ` — ${textOf(fix)}`}`,
  );
}

const net = (patch: Partial<Draft<ArchivedConfig>['nets'][number]>) => ({
  archived: { nets: [{ key: 'net0', bridge: 'vmbr0', tag: null, trunks: null, ...patch }] },
});
const bridge = (patch: Partial<Bridge>) => ({ target: { bridges: [{ ...VMBR0, ...patch }] } });

/** `local` of pve2. */
function stores(patch: Partial<StorageView>): StorageView[] {
  return restoreTarget(world().view, 'pve2').storages.map((s) =>
    s.storage === 'local' ? { ...s, ...patch } : s,
  );
}

const NOTHING: readonly (readonly [string, Row])[] = [
  ['an ordinary container', {}],
  ['protection, which a rollback lifts', { archived: { protection: true } }],
  [
    'a directory that every node has, via the shell',
    { mounts: [{ ...BIND, options: { shared: '1' } }], failover: { restoreVia: 'shell' } },
  ],
  ['an additional disk that is in the backup', { mounts: [mountOf()] }],
  [
    'a privileged container, with Sys.Modify',
    { archived: { privileged: true }, target: { maySysModify: true } },
  ],
  [
    'a privileged container, with unknown privileges',
    { archived: { privileged: true }, target: { maySysModify: null } },
  ],
  [
    'a privileged container via the shell',
    { archived: { privileged: true }, failover: { restoreVia: 'shell' } },
  ],
  [
    'raw lines via the shell',
    { archived: { raw: [{ key: 'lxc.idmap', value: 'u' }] }, failover: { restoreVia: 'shell' } },
  ],
  ['features via the shell', { archived: { features: ['keyctl'] }, failover: { restoreVia: 'shell' } }],
  ['bridges that were not read', { ...net({ bridge: 'vmbr9' }), target: { bridges: null } }],
  ['a net without a bridge', net({ bridge: null })],
  ['a VLAN on a plain bridge with a port', net({ tag: 50 })],
  ['a VLAN on a plain bridge, its ports unknown', { ...net({ tag: 50 }), ...bridge({ hasPort: null }) }],
  [
    'a VLAN that a VLAN-aware bridge allows',
    { ...net({ tag: 50 }), ...bridge({ vlanAware: true, vids: '2 40-60' }) },
  ],
  ['trunks on a VLAN-aware bridge', { ...net({ trunks: '2;4' }), ...bridge({ vlanAware: true }) }],
  ['an unknown processor', { archived: { arch: 'arm64' }, target: { machine: 'sparc' } }],
  ['no processor read', { archived: { arch: 'arm64' }, target: { machine: null } }],
  ['a ZFS disk without a limit on a storage of files', { mounts: [mountOf({ bytes: 0 })] }],
  ['memory unknown', { target: { memory: { total: null, used: 1, promised: 0, held: 0 } } }],
];
for (const [name, row] of NOTHING) test(`no issue: ${name}`, () => assert.deepEqual(issuesOf(row), []));

const ISSUES: readonly (readonly [string, Row, RegExp])[] = [
  ['a template', { archived: { template: true } }, /^blocks: the guest is a template/],
  [
    'a privileged container without Sys.Modify',
    { archived: { privileged: true } },
    /^blocks: the container is privileged.*Sys\.Modify on \/ to restore it — .*init --root-shell.* --privs Sys\.Modify/,
  ],
  [
    'a bind mount with a token',
    { mounts: [BIND] },
    /^blocks: mp0 \(\/data\) is a bind mount of the node's \/srv\/data, which is not backed up and which a token cannot restore — if .*`proxwarden init --root-shell --keep-shares`; or set failover\.acceptLoss: \[mp0\] to accept the loss$/,
  ],
  [
    'a bind mount with a token, accepted: left out',
    { mounts: [BIND], failover: { acceptLoss: ['mp0'] } },
    /^loses: .*the copy starts without it$/,
  ],
  [
    'a bind mount via the shell',
    { mounts: [BIND], failover: { restoreVia: 'shell' } },
    /^blocks: .*the copy gets the data at that path on the target node — if every target node has the same data at \/srv\/data, .*,shared=1`/,
  ],
  [
    'a bind mount via the shell, accepted',
    { mounts: [BIND], failover: { restoreVia: 'shell', acceptLoss: ['mp0'] } },
    /^loses: .*the copy gets the data at that path on the target node$/,
  ],
  [
    'a device mount',
    { mounts: [mountOf({ kind: 'device', source: '/dev/sdb', backup: false })] },
    /^blocks: mp0 \(\/data\) is the node's device \/dev\/sdb/,
  ],
  [
    'a volume that backups leave out',
    { mounts: [UNSAVED] },
    /^blocks: mp0 \(\/data\) is excluded from backups, so the copy gets an empty disk there — set backup=1 on mp0/,
  ],
  [
    'the same, accepted',
    { mounts: [UNSAVED], failover: { acceptLoss: ['mp0'] } },
    /^loses: mp0 \(\/data\) is excluded from backups, so the copy gets an empty disk there$/,
  ],
  ['another mount point accepted', { mounts: [UNSAVED], failover: { acceptLoss: ['mp1'] } }, /^blocks: mp0/],
  [
    'a disk without a size',
    { mounts: [mountOf({ bytes: null })] },
    /^blocks: mp0 \(\/data\) has no size.*pct rescan --vmid 101/,
  ],
  [
    'a root disk that is a directory of the node',
    { archived: { mounts: [{ ...BIND, key: 'rootfs' }] } },
    /^blocks: the root disk is a bind mount/,
  ],
  [
    'raw lines with a token',
    {
      archived: {
        raw: [
          { key: 'lxc.idmap', value: 'u' },
          { key: 'lxc.idmap', value: 'g' },
        ],
      },
    },
    /^loses: the raw line lxc\.idmap is dropped in a restore with a token — to keep raw lines, .*init --root-shell/,
  ],
  [
    'data bound by a raw line, via the shell',
    {
      archived: { raw: [{ key: 'lxc.mount.entry', value: '/srv/x srv none bind' }] },
      failover: { restoreVia: 'shell' },
    },
    /^blocks: the raw line lxc\.mount\.entry mounts \/srv\/x.*acceptLoss: \[lxc\.mount\.entry\]/,
  ],
  [
    'a hookscript via the shell',
    { archived: { hookscript: 'local:snippets/h.sh' }, failover: { restoreVia: 'shell' } },
    /^loses: the copy starts only if pve2 has the hookscript local:snippets\/h\.sh/,
  ],
  [
    'no such bridge',
    net({ bridge: 'vmbr9' }),
    /^blocks: there is no bridge vmbr9 for net0 — create the bridge or vnet vmbr9 on pve2/,
  ],
  ['an unlisted vnet', net({ bridge: 'lan50' }), /^blocks: there is no bridge lan50 for net0/],
  [
    'a VLAN on a plain bridge without a port',
    { ...net({ tag: 50 }), ...bridge({ hasPort: false }) },
    /^blocks: vmbr0 is not VLAN aware and has no port, so net0 cannot have VLAN 50/,
  ],
  [
    'a VLAN that the bridge does not allow',
    { ...net({ tag: 50 }), ...bridge({ vlanAware: true, vids: '2-4,60' }) },
    /^blocks: vmbr0 does not allow VLAN 50 of net0/,
  ],
  [
    'trunks on a plain bridge',
    net({ trunks: '2;4' }),
    /^blocks: vmbr0 is not VLAN aware, and net0 has trunks/,
  ],
  [
    'another processor',
    { archived: { arch: 'arm64' } },
    /^blocks: the node's processor \(x86_64\) cannot run arm64 containers/,
  ],
  [
    'less free memory than its limit is only tight',
    { target: { memory: { total: 2 * GIB, used: 1.5 * GIB, promised: 0, held: GIB } } },
    /^tight: 512 MiB of free memory, but the copy may use 1 GiB/,
  ],
  [
    'less free space than its thin disks may grow to is only tight',
    { mounts: [mountOf({ bytes: 93 * GIB })] },
    /^tight: storage local has 100 GiB free, but the disks may grow to 101 GiB/,
  ],
  [
    'a full storage',
    { target: { storages: stores({ used: 100 * GIB }) } },
    /^blocks: storage local has 0 B free, but .* — free 3.3 GiB on local of pve2/,
  ],
  [
    'a ZFS disk without a limit on LVM',
    { mounts: [mountOf({ bytes: 0 })], target: { storages: stores({ type: 'lvmthin' }) } },
    /^blocks: mp0 has no size limit, and local \(lvmthin\) cannot create a disk without a size — run `pct resize 101 mp0 20G`/,
  ],
  ['no storage', { failover: { restoreStorage: 'gone' } }, /^blocks: storage gone was not found/],
  [
    'a storage for backups only',
    { failover: { restoreStorage: 'nas' } },
    /^blocks: storage nas does not accept container disks \(no rootdir content\) — run `pvesm set nas --content backup,rootdir`/,
  ],
  [
    'the storage of one mount point',
    { mounts: [mountOf()], failover: { mountStorage: { mp0: 'gone' } } },
    /^blocks: storage gone was not found/,
  ],
  [
    'space for either fully allocated disk, but not for both',
    { mounts: [mountOf({ bytes: 93 * GIB })], target: { storages: stores({ type: 'lvm' }) } },
    /^blocks: storage local has 100 GiB free, but 101 GiB are needed/,
  ],
];
for (const [name, row, wanted] of ISSUES)
  test(`an issue: ${name}`, () => {
    const issues = issuesOf(row);
    assert.equal(issues.length, 1, issues.join('\n'));
    assert.match(issues[0] ?? '', wanted);
  });

test('a token names disks only with VM.Config.Disk', () => {
  const row = { mounts: [BIND], target: { mayNameDisks: false } };
  assert.match(
    issuesOf({ ...row, failover: { acceptLoss: ['mp0'] } })[0] ?? '',
    /^blocks: .*VM\.Config\.Disk on \/vms/,
  );
  assert.equal(issuesOf(row).length, 1, 'the issue of the bind mount is enough');
  assert.equal(issuesOf({ ...row, failover: { acceptLoss: ['mp0'], restoreVia: 'shell' } }).length, 1);
});

test('raw lines that bind data are dropped, which is a loss that must be accepted', () => {
  const raw = [{ key: 'lxc.mount.entry', value: '/srv/x srv none bind' }];
  assert.match(issuesOf({ archived: { raw } })[0] ?? '', /^blocks: .*a token cannot restore/);
  const accepted = issuesOf({ archived: { raw }, failover: { acceptLoss: ['lxc.mount.entry'] } });
  assert.deepEqual(
    accepted.map((issue) => issue.split(':')[0]),
    ['loses', 'loses'],
  );
  for (const value of ['/dev/dri dev/dri none bind', '/sys/fs/fuse sys none bind', 'tmpfs tmp tmpfs'])
    assert.equal(issuesOf({ archived: { raw: [{ key: 'lxc.mount.entry', value }] } }).length, 1, value);
});

test('a disk of the node that a raw line or a device passes through blocks until it is accepted', () => {
  for (const restoreVia of ['api', 'shell'] as const) {
    for (const value of [
      '/dev/sdb1 dev/sdb1 none bind,optional,create=file',
      '/dev/sdb1 mnt/usb ext4 defaults 0 0',
      '/dev/disk/by-id/usb-WD_1-part1 mnt/usb ext4 defaults',
      '/dev/pve/data mnt/data xfs defaults',
      'UUID=0a1b mnt/data ext4 defaults',
      '10.0.0.60:/export/files mnt/files nfs defaults 0 0',
      '//nas/files mnt/files cifs credentials=/root/nas',
    ]) {
      const archived = { raw: [{ key: 'lxc.mount.entry', value }] };
      assert.match(issuesOf({ archived, failover: { restoreVia } })[0] ?? '', /^blocks: /, value);
      const acceptLoss = ['lxc.mount.entry'];
      assert.match(issuesOf({ archived, failover: { restoreVia, acceptLoss } })[0] ?? '', /^loses: /, value);
    }
    const archived = { devices: [{ key: 'dev0', path: '/dev/nvme1n1p1' }] };
    assert.match(
      issuesOf({ archived, failover: { restoreVia } })[0] ?? '',
      /^blocks: dev0 is the node's disk \/dev\/nvme1n1p1.*may write to it.*acceptLoss: \[dev0\]/,
    );
  }
  for (const value of [
    '/dev/net/tun dev/net/tun none bind,create=file',
    '/dev/ttyUSB0 dev/ttyUSB0 none bind,optional,create=file',
    '/dev/serial/by-id/usb-zigbee dev/ttyACM0 none bind,create=file',
    '/dev/nvidia0 dev/nvidia0 none bind,optional,create=file',
  ])
    assert.deepEqual(
      issuesOf({
        archived: { raw: [{ key: 'lxc.mount.entry', value }] },
        failover: { restoreVia: 'shell' },
      }),
      [],
      value,
    );
});

test('a restore names no disks unless they go to several storages or one is left out', () => {
  const failover = { restoreStorage: 'local', mountStorage: {}, restoreVia: 'api' } as const;
  const data = mountOf({ options: { acl: '1' }, bytes: GIB / 4 });
  assert.equal(explicitMounts(failover, { mounts: [ROOT, data] }), null);
  assert.equal(explicitMounts({ ...failover, mountStorage: { mp7: 'big' } }, { mounts: [ROOT, data] }), null);
  assert.deepEqual(explicitMounts({ ...failover, mountStorage: { mp0: 'big' } }, { mounts: [ROOT, data] }), {
    rootfs: 'local:8',
    mp0: 'big:0.25,mp=/data,backup=1,acl=1',
  });
  const bind = { ...BIND, key: 'mp1', path: '/srv', options: { ro: '1' } };
  assert.deepEqual(explicitMounts(failover, { mounts: [ROOT, UNSAVED, bind] }), {
    rootfs: 'local:8',
    mp0: 'local:1,mp=/data',
  });
  assert.equal(explicitMounts({ ...failover, restoreVia: 'shell' }, { mounts: [ROOT, bind] }), null);
  assert.deepEqual(
    explicitMounts(
      { ...failover, restoreVia: 'shell', mountStorage: { mp0: 'big' } },
      { mounts: [ROOT, data, bind] },
    ),
    { rootfs: 'local:8', mp0: 'big:0.25,mp=/data,backup=1,acl=1', mp1: '/srv/data,mp=/srv,ro=1' },
  );
});

test('the advice names the current copy, not a deleted original', () => {
  const unsized = configOf({ mounts: [{ ...ROOT, bytes: null }] });
  const w = world().stops('pve1', 101).copy().failed();
  w.dies('pve2').plug('pve2').reads('pve2', 'off');
  w.observation.backups = [
    backupOf({ vmid: 1000101, minutes: 1, archived: archivedOf({ config: unsized, lineage: lineOf() }) }),
  ];
  const { inventory, observation, state } = w;
  const known = { inventory, observation, state, now: observation.at, busy: new Map(), pendingCopies: [] };
  assert.match(JSON.stringify(decide({ ...known, isPrediction: true })), /pct rescan --vmid 1000101/);
  assert.equal(w.decides().gates.find(({ gate }) => gate === 'restore')?.flip, 'bring pve2 back online');
});
