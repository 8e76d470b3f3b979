/** Tests that doctor finds stand-alone nodes that prune each other's backups, and no others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DoctorFinding } from '../../lib/features/doctor/decide/facts.ts';
import type { StorageSpec } from '../../lib/lab/spec.ts';
import { visit } from './clinic.ts';
import { twins } from './twins.ts';

async function found(storages: Parameters<typeof twins>[1], vmid?: number): Promise<DoctorFinding[]> {
  const { diagnosis, writes } = await visit((patient) => twins(patient, storages, vmid));
  assert.deepEqual(writes, []);
  return diagnosis.findings.filter(({ id }) => id === 'backup-directory-shared');
}

const NFS: Partial<StorageSpec> = { type: 'nfs', server: 'nas.invalid', export: 'backups' };
const PBS: Partial<StorageSpec> = { type: 'pbs', server: 'pbs.invalid' };

test('the same vmid in one directory is a failure on both nodes, with commands for a directory each', async () => {
  const findings = await found([NFS, NFS]);
  assert.deepEqual(
    findings.map(({ cluster, level }) => [cluster, level]),
    [
      ['pve1', 'fail'],
      ['pve2', 'fail'],
    ],
  );
  assert.deepEqual(findings[0]?.commands, [
    'pvesm add dir nas-pve1 --path /mnt/pve/nas/pve1 --content backup --shared 1 --is_mountpoint /mnt/pve/nas',
    'pvesm add dir nas-pve2 --path /mnt/pve/nas/pve2 --content backup --shared 1 --is_mountpoint /mnt/pve/nas',
    'pvesh set /cluster/backup/nightly --storage nas-pve1',
  ]);
});

test('on a backup server the commands create a namespace, and keep the encryption key', async () => {
  const [first] = await found([{ ...PBS, encryptionKey: 'aa:bb' }, PBS]);
  assert.deepEqual(first?.commands.slice(0, 2), [
    'proxmox-backup-client namespace create pve1 --repository root@pam@pbs.invalid:nas',
    'pvesm add pbs nas-pve1 --server pbs.invalid --datastore nas --username pve@pbs --namespace pve1 --encryption-key /etc/pve/priv/storage/nas.enc --password',
  ]);
});

test('one directory under two server names is recognized by its backups', async () => {
  assert.equal((await found([NFS, { ...NFS, server: '10.0.0.9', path: '/mnt/pve/other' }])).length, 2);
});

test('accepts separate directories, separate namespaces and different VMIDs', async () => {
  assert.deepEqual(await found([NFS, { ...NFS, export: 'others' }]), []);
  assert.deepEqual(
    await found([
      { ...PBS, namespace: 'a' },
      { ...PBS, namespace: 'b' },
    ]),
    [],
  );
  assert.deepEqual(await found([NFS, NFS], 102), []);
});
