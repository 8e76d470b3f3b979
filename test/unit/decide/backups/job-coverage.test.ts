import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findUncoveredCopies } from '../../../../lib/decide/backups/job-coverage.ts';
import type { BackupJob } from '../../../../lib/model/cluster/storage.ts';
import { containerOf } from '../../../support/decide/parts.ts';

/** A job that backs up CT 101 by name. */
function job(patch: Partial<BackupJob> = {}): BackupJob {
  return {
    id: 'nightly',
    enabled: true,
    storage: 'nas',
    schedule: '21:00',
    byVmid: true,
    vmids: [101, 300],
    pool: null,
    retention: null,
    guests: [101],
    ...patch,
  };
}

const ALL = { byVmid: false, vmids: [], guests: [101, 1_000_101] };
const said = (...jobs: BackupJob[]) =>
  findUncoveredCopies(
    [{ guest: containerOf(), copy: { cluster: 'home', vmid: 1_000_101, node: 'pve2' } }],
    jobs,
  ).get('dns') ?? null;

test('a job for all guests, or one that names the copy, covers the copy', () => {
  assert.equal(said(job(ALL)), null);
  assert.equal(said(job({ vmids: [101, 1_000_101] })), null);
  assert.equal(said(job(), job({ id: 'other', ...ALL })), null);
});

test('reports nothing if no job covered the original either', () => {
  assert.equal(said(), null);
  assert.equal(said(job({ vmids: [300], guests: [300] })), null);
  assert.equal(said(job({ enabled: false })), null);
});

test('the command keeps all guests that the job already names, including VMs', () => {
  assert.deepEqual(said(job()), {
    what: 'no backup job covers CT 1000101, the current copy of dns; nightly covers CT 101',
    command: 'pvesh set /cluster/backup/nightly --vmid 101,300,1000101',
    job: 'nightly',
  });
});

test('copies that the same job lacks get one command, since each command replaces the whole list', () => {
  const db = containerOf({ name: 'db', vmid: 300 });
  const copies = [
    { guest: containerOf(), copy: { cluster: 'home', vmid: 1_000_101, node: 'pve2' } },
    { guest: db, copy: { cluster: 'home', vmid: 1_000_300, node: 'pve2' } },
  ];
  const commands = [...findUncoveredCopies(copies, [job()]).values()].map(({ command }) => command);
  assert.deepEqual(
    commands,
    Array(2).fill('pvesh set /cluster/backup/nightly --vmid 101,300,1000101,1000300'),
  );
});

test('advises adding the copy to the pool of a pool-based job', () => {
  const of = said(job({ byVmid: false, vmids: [], pool: 'prod' }));
  assert.equal(of?.command, 'pvesh set /pools --poolid prod --vms 1000101');
});

test('a disabled job covers nothing, and a job for the guest’s backup storage comes first', () => {
  const other = job({ id: 'elsewhere', storage: 'usb' });
  assert.match(
    said(job({ enabled: false, vmids: [1_000_101] }), other, job())?.what ?? '',
    /; nightly covers/,
  );
});

test('a standby that has taken over is no longer excluded from a job for all guests', () => {
  const all = { ...ALL, guests: [101] };
  const command = (excluded: readonly number[]): string | undefined =>
    said(job({ ...all, excluded }))?.command;
  assert.equal(command([1_000_101, 300]), 'pvesh set /cluster/backup/nightly --exclude 300');
  assert.equal(command([1_000_101]), 'pvesh set /cluster/backup/nightly --delete exclude');
});

test('advises a separate job if the existing one is limited to another node', () => {
  const limited = { node: 'pve1', mode: 'stop', retention: { 'keep-last': 3 } };
  for (const named of [{}, { vmids: [101, 1_000_101] }, { ...ALL, guests: [101] }])
    assert.equal(
      said(job({ ...limited, ...named }))?.command,
      'pvesh create /cluster/backup --id proxwarden-1000101 --vmid 1000101 --storage nas --schedule 21:00 --mode stop --compress zstd --prune-backups keep-last=3',
    );
  assert.equal(said(job({ node: 'pve2', vmids: [1_000_101] })), null);
});

test('a job replaces another only if it runs as often, and writes to an equivalent storage', () => {
  const adding = (id: string): string => `pvesh set /cluster/backup/${id} --vmid 101,300,1000101`;
  const offsite = job({ id: 'offsite', storage: 'cloud', schedule: 'sun 01:00' });
  assert.equal(said(job(), job({ id: 'weekly', ...ALL, schedule: 'sun 01:00' }))?.command, adding('nightly'));
  assert.equal(said(job(), job({ id: 'hourly', ...ALL, schedule: 'hourly' })), null);
  assert.equal(said(job(ALL), offsite)?.command, adding('offsite'));
  assert.equal(said(offsite, job())?.command, `${adding('nightly')} && ${adding('offsite')}`);
  assert.equal(said(job({ node: 'pve1' }), job({ id: 'b', ...ALL, node: 'pve2', storage: 'other' })), null);
});
