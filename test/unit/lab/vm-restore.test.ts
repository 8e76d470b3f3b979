/** Tests the restore of a VM: what it brings back, what it destroys, and what it leaves when it fails. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TokenSpec, VmSpec } from '../../../lib/lab/spec.ts';
import { Bench, record, TOKEN } from '../../support/lab/world.ts';
import { backupOf, vmWorld } from './vm-world.ts';

const COPY = '/nodes/pve2/qemu/1201';

/** Restores 201 as 1201 on pve2. */
async function restore(
  bench: Bench,
  more: Readonly<Record<string, string | number>> = {},
): Promise<{ exitstatus: string; log: string[] }> {
  const archive = await backupOf(bench, 201);
  return bench.task('pve2', 'POST', '/nodes/pve2/qemu', { vmid: 1201, archive, storage: 'local', ...more });
}

async function configOf(bench: Bench, path = COPY): Promise<Record<string, unknown>> {
  const { digest: _digest, ...config } = record(await bench.data('pve2', 'GET', `${path}/config`));
  return config;
}

function cut(truncated: true | 'header'): Bench {
  const backups = [{ vmid: 201, storage: 'nas', ageSeconds: 3600, truncated }];
  return new Bench({ world: vmWorld({}, { backups }) });
}

test('a failed restore leaves a startable VM without a lock and without disks', async () => {
  const bench = cut(true);
  const { exitstatus, log } = await restore(bench);
  assert.match(exitstatus, /vma extract .* failed: exit code 133$/);
  assert.match(log.join('\n'), /VM 1201 state is NOT cleaned up\.\nTASK ERROR/);
  assert.deepEqual(await configOf(bench), { memory: '128' });
  assert.deepEqual(bench.lab.volumes('pve2', 1201), []);
  const { status, name } = record(await bench.data('pve2', 'GET', `${COPY}/status/current`));
  assert.deepEqual([status, name], ['stopped', 'VM 1201']);
  assert.equal((await bench.task('pve2', 'POST', `${COPY}/status/start`)).exitstatus, 'OK');
});

test('a running restore, and one whose node failed, look the same as a failed one', async () => {
  const bench = new Bench({ world: vmWorld({ diskMiB: 4096 }) });
  const archive = await backupOf(bench, 201);
  await bench.data('pve2', 'POST', '/nodes/pve2/qemu', { vmid: 1201, archive, storage: 'local' });
  await bench.clock.advance(5_000);
  assert.deepEqual(await configOf(bench), { memory: '128' });
  bench.lab.kill('pve2');
  await bench.clock.advance(30_000);
  bench.lab.revive('pve2');
  await bench.clock.advance(60_000);
  assert.deepEqual(await configOf(bench), { memory: '128' });
  assert.equal((await bench.task('pve2', 'DELETE', COPY)).exitstatus, 'OK');
});

test('a forced restore deletes the old disks once it has read the header, and not before', async () => {
  for (const [truncated, left] of [
    [true, 0],
    ['header', 1],
  ] as const) {
    const world = vmWorld({}, { backups: [{ vmid: 201, storage: 'nas', ageSeconds: 3600, truncated }] });
    const old = { vmid: 1201, node: 'pve2', hostname: 'old' };
    const bench = new Bench({ world: { ...world, vms: [...(world.vms ?? []), old] } });
    const { exitstatus } = await restore(bench, { force: 1 });
    assert.match(
      exitstatus,
      truncated === true ? /exit code 133$/ : /got timeout reading VMA header - corrupted\?$/,
    );
    assert.equal(bench.lab.volumes('pve2', 1201).length, left);
    assert.equal((await configOf(bench))['name'], left === 0 ? undefined : 'old');
  }
});

test('a vmid in use, a running VM, a missing archive and disks in the call are refused before any change', async () => {
  const bench = new Bench({ world: vmWorld() });
  const archive = await backupOf(bench, 201);
  const asked = async (node: string, form: Readonly<Record<string, string | number>>): Promise<string> =>
    (await bench.call(node, 'POST', `/nodes/${node}/qemu`, { archive, ...form })).statusText;
  assert.equal(
    await asked('pve1', { vmid: 201 }),
    "unable to restore VM 201 - VM 201 already exists on node 'pve1'",
  );
  assert.equal(
    await asked('pve2', { vmid: 201, force: 1 }),
    "unable to restore VM 201 - close (rename) atomic file '/etc/pve/nodes/pve2/qemu-server/201.conf' failed: File exists",
  );
  const missing = 'nas:backup/vzdump-qemu-201-2020_01_01-00_00_00.vma.zst';
  assert.equal(await asked('pve2', { vmid: 1201, archive: missing }), `volume '${missing}' does not exist`);
  assert.equal(
    await asked('pve2', { vmid: 1201, ide2: 'none,media=cdrom' }),
    'Parameter verification failed.',
  );
  assert.equal(await asked('pve2', { vmid: 1201, hostname: 'x' }), 'Parameter verification failed.');
  const running = await bench.task('pve1', 'POST', '/nodes/pve1/qemu', { vmid: 201, archive, force: 1 });
  assert.equal(running.exitstatus, 'unable to restore VM 201 - vm is running');
  const nas = await restore(bench, { storage: 'nas' });
  assert.match(nas.exitstatus, /Content type 'images' is not available on storage 'nas'$/);
  assert.deepEqual(await configOf(bench), {});
});

test('unique assigns a new MAC address and uuid, but keeps a network card given in the call', async () => {
  const bench = new Bench({ world: vmWorld() });
  const original = record(await bench.data('pve1', 'GET', '/nodes/pve1/qemu/201/config'));
  await restore(bench, { unique: 1 });
  const plain = await configOf(bench);
  assert.notEqual(plain['net0'], original['net0']);
  assert.notEqual(plain['smbios1'], original['smbios1']);
  const net0 = `${String(original['net0'])},link_down=1`;
  await restore(bench, { unique: 1, force: 1, net0 });
  assert.equal((await configOf(bench))['net0'], net0);
});

test('a token restores root-only settings from the archive: args and a hookscript', async () => {
  const config = { args: '-name x', hookscript: 'local:snippets/hook.sh' };
  const bench = new Bench({ world: vmWorld({ config }) });
  assert.equal((await restore(bench)).exitstatus, 'OK');
  const { args, hookscript } = await configOf(bench);
  assert.deepEqual({ args, hookscript }, config);
  const refused = await bench.call('pve2', 'PUT', `${COPY}/config`, { delete: 'hookscript' });
  assert.equal(refused.statusText, "only root can set 'hookscript' config");
  await bench.task('pve2', 'POST', `${COPY}/status/start`);
  assert.ok(
    bench.lab.events.some(({ text }) => text.includes('hookscript local:snippets/hook.sh of VM 1201')),
  );
});

const DEVICES: readonly (readonly [string, string, string | null])[] = [
  ['usb0', 'host=1d6b:0002', "only root can set 'usb0' config for real devices"],
  ['hostpci0', '0000:00:02.0', "only root can set 'hostpci0' config for non-mapped devices"],
  ['usb0', 'spice', null],
  ['hostpci0', 'mapping=card', null],
];
for (const [key, value, refused] of DEVICES)
  test(`a token ${refused === null ? 'restores' : 'leaves an empty VM when it fails to restore'} ${key}: ${value}`, async () => {
    const bench = new Bench({ world: vmWorld({ config: { [key]: value } }) });
    assert.equal((await restore(bench)).exitstatus, refused ?? 'OK');
    assert.equal((await configOf(bench))[key], refused === null ? value : undefined);
  });

const MAPPED: readonly (readonly [string, string, string])[] = [
  ['usb0', 'mapping=stick,usb3=1', '/mapping/usb/stick'],
  ['hostpci0', 'pcie=1,mapping=card', '/mapping/pci/card'],
  ['virtiofs0', 'photos,cache=auto', '/mapping/dir/photos'],
  ['rng0', 'source=/dev/hwrng', '/mapping/hwrng'],
];
for (const [key, value, path] of MAPPED)
  test(`restoring ${key}: ${value} needs Mapping.Use on that mapping`, async () => {
    const restored = async (more: TokenSpec['privileges']): Promise<string> => {
      const rights = { '/': ['*'], '/mapping': [], ...more };
      const tokens = [
        { id: 'proxwarden@pve!cli', secret: TOKEN.split('=').at(-1) ?? '', privileges: rights },
      ];
      return (await restore(new Bench({ world: vmWorld({ config: { [key]: value } }, { tokens }) })))
        .exitstatus;
    };
    assert.equal(await restored({}), `403 Permission check failed (${path}, Mapping.Use)`);
    assert.equal(await restored({ [path]: ['Mapping.Use'] }), 'OK');
  });

const MISSING: readonly (readonly [string, Partial<VmSpec>, string])[] = [
  [
    'the ISO in its drive',
    { config: { ide2: 'local:iso/debian.iso,media=cdrom,size=391K' } },
    "volume 'local:iso/debian.iso' does not exist",
  ],
  [
    'a bridge',
    { config: { net0: 'virtio=BC:24:11:00:00:C9,bridge=vmbr9' }, running: false },
    "bridge 'vmbr9' does not exist",
  ],
];
for (const [what, spec, why] of MISSING)
  test(`a copy does not start where the node lacks ${what}`, async () => {
    const bench = new Bench({ world: vmWorld(spec) });
    assert.equal((await restore(bench, { start: 1 })).exitstatus, 'OK', 'the start is a separate task');
    assert.equal((await bench.task('pve2', 'POST', `${COPY}/status/start`)).exitstatus, why);
  });

test('a CD can be removed only after the restore', async () => {
  const bench = new Bench({ world: vmWorld({ config: { ide2: 'local:iso/debian.iso,media=cdrom' } }) });
  await restore(bench);
  await bench.data('pve2', 'PUT', `${COPY}/config`, { ide2: 'none,media=cdrom' });
  assert.equal((await bench.task('pve2', 'POST', `${COPY}/status/start`)).exitstatus, 'OK');
});

test('a disk that is left out of backups is missing in the copy: its line becomes a comment', async () => {
  const scsi1 = 'local:201/vm-201-disk-1.raw,backup=0,size=8G';
  const bench = new Bench({ world: vmWorld({ config: { scsi1 } }) });
  await restore(bench);
  const config = await configOf(bench);
  assert.equal(config['scsi1'], undefined);
  assert.equal(config['description'], `scsi1: ${scsi1}\nguest 201`);
});

test('privileges on a pool suffice to restore into it, and to start, stop and delete there', async () => {
  const storage = ['Datastore.Audit', 'Datastore.AllocateSpace'];
  const base: TokenSpec['privileges'] = {
    '/': ['Sys.Audit'],
    '/vms': ['VM.Audit', 'VM.Backup'],
    '/storage/local': storage,
    '/storage/nas': storage,
  };
  const benchWith = (privileges: TokenSpec['privileges']): Bench => {
    const secret = TOKEN.split('=').at(-1) ?? '';
    const tokens = [{ id: 'proxwarden@pve!cli', secret, privileges: { ...base, ...privileges } }];
    return new Bench({ world: vmWorld({}, { pools: ['copies'], tokens }) });
  };
  const sdn = { '/sdn/zones/localnetwork': ['SDN.Use'] };
  const none = benchWith(sdn);
  const archive = await backupOf(none, 201);
  const refused = await none.call('pve2', 'POST', '/nodes/pve2/qemu', { vmid: 1201, archive });
  assert.equal(refused.statusText, 'Permission check failed');
  const noBridge = benchWith({ '/vms': ['VM.Audit', 'VM.Backup', 'VM.Allocate'] });
  assert.equal(
    (await restore(noBridge)).exitstatus,
    '403 Permission check failed (/sdn/zones/localnetwork/vmbr0, SDN.Use)',
  );
  const options = 'VM.Allocate VM.PowerMgmt VM.Config.Options VM.Config.Network'.split(' ');
  const pool = benchWith({ ...sdn, '/pool/copies': options });
  const net0 = 'virtio=BC:24:11:00:00:C9,bridge=vmbr0,link_down=1';
  assert.equal((await restore(pool, { pool: 'copies', onboot: 0, name: 'copy', net0 })).exitstatus, 'OK');
  for (const verb of ['start', 'stop'])
    assert.equal((await pool.task('pve2', 'POST', `${COPY}/status/${verb}`)).exitstatus, 'OK', verb);
  assert.equal((await pool.task('pve2', 'DELETE', COPY)).exitstatus, 'OK');
  assert.equal((await pool.call('pve1', 'POST', '/nodes/pve1/qemu/201/status/stop')).status, 403);
});
