/** Tests that doctor finds stand-alone nodes that prune each other's backups, and no others. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DoctorFinding } from '../../../lib/features/doctor/decide/facts.ts';
import type { StorageSpec } from '../../../lib/lab/spec.ts';
import { formatLineage, PROXWARDEN_TAG } from '../../../lib/model/copies/lineage.ts';
import { container } from './inject.ts';
import { runDoctor } from './run-doctor.ts';
import { twins } from './twins.ts';

async function found(storages: Parameters<typeof twins>[1], vmid?: number): Promise<DoctorFinding[]> {
  const { diagnosis, writes } = await runDoctor((setup) => twins(setup, storages, vmid));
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
    'pvesm add pbs nas-pve1 --server pbs.invalid --datastore nas --username pve@pbs --namespace pve1 --encryption-key /etc/pve/priv/storage/nas.enc --password < /etc/pve/priv/storage/nas.pw',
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

test('a job for a stopped original is a failure if its copy on another node has the same vmid', async () => {
  const description = formatLineage({
    container: 'ct1',
    cluster: 'pve2',
    node: 'pve2',
    vmid: 101,
    epoch: 1,
    supersedes: 'pve1/pve1/101@0',
    operation: 'op',
    source: 'nas:x',
    phase: 'live',
    at: 0,
  });
  const { diagnosis } = await runDoctor((setup) => {
    twins(setup, undefined, 102);
    const [original] = setup.world.containers;
    const [other] = setup.others;
    assert.ok(original !== undefined && other !== undefined);
    const copy = { ...original, node: 'pve2', tags: [PROXWARDEN_TAG], description };
    setup.others[0] = { ...other, containers: [...other.containers, copy] };
    container(setup, 101, { running: false, onboot: false });
  });
  const findings = diagnosis.findings.filter(
    ({ id, name }) => id === 'backup-directory-shared' && name === 'ct1',
  );
  assert.deepEqual(
    findings.map(({ commands }) => commands),
    [['proxwarden cleanup ct1']],
  );
  assert.match(findings[0]?.text ?? '', /^the job nightly in pve1 backs up the stopped CT 101 to nas\./);
});

test('a job that would back up a copy to a storage that no failover reads is reported with the new list', async () => {
  const { diagnosis } = await runDoctor((setup) => {
    twins(setup, undefined, 102);
    const jobs = [{ id: 'nightly', storage: 'other', schedule: '21:00' }];
    setup.others[0] &&= { ...setup.others[0], jobs };
  });
  const findings = diagnosis.findings.filter(({ id }) => id === 'backup-job-of-copy');
  assert.deepEqual(
    findings.map(({ name, text }) => [name, text]),
    [['ct1', 'a copy in pve2 would be backed up to other, which a failover does not read']],
  );
  assert.match(findings[0]?.fix ?? '', /available in pve1, set backup\.storage to \[nas, other\]/);
});
