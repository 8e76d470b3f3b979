/** The task log output of the Proxmox Backup Server client, and its errors for unreadable backups. Measured. */

import type { StorageSpec } from '../spec.ts';
import { repository } from './backup-server.ts';
import type { Archive } from './storage.ts';
import { isPbs } from './types.ts';

const IN_CONTAINER = 'lxc-usernsexec -m u:0:100000:65536 -m g:0:100000:65536 -- ';
/** How much of a key's fingerprint errors and logs show. */
const KEY_SHOWN = 23;
const CHUNK = '01d1f0ca817b15970f705dcb4fdb1fba78148ccc10c9fa117915dc2ea8131ca7';

/** The fault of a chunk in a snapshot. A verification renames corrupt chunks, which are then missing. */
export type ChunkTrouble = 'missing' | 'corrupt' | 'empty';

/** `ct/101/2026-11-22T20:16:47Z` */
function snapshotName(volid: string): string {
  return volid.slice(volid.indexOf(':backup/') + ':backup/'.length);
}

/** The error for a backup whose config the client can't read, or null. */
export function pbsTrouble(storage: StorageSpec, archive: Archive): string | null {
  if (!isPbs(storage)) return null;
  if (archive.unfinished) {
    const [type = '', id = '', time = ''] = snapshotName(archive.volid).split('/');
    return `while reading snapshot 'BackupDir { store: "${storage.id}", ns: BackupNamespace { inner: [], len: 0 }, dir: BackupDir { group: BackupGroup { ty: ${type === 'ct' ? 'Ct' : 'Vm'}, id: "${id}" }, time: ${archive.at / 1000} }, backup_time_string: "${time}" }'`;
  }
  if (archive.encrypted === null) return null;
  const made = archive.encrypted.slice(0, KEY_SHOWN);
  if (storage.encryptionKey === undefined) return `missing key - manifest was created with key ${made}`;
  return storage.encryptionKey === archive.encrypted
    ? null
    : `wrong key - unable to verify signature since manifest's key ${made} does not match provided key ${storage.encryptionKey.slice(0, KEY_SHOWN)}`;
}

/** The client's error when a restore reaches an unreadable chunk. */
export function chunkError(trouble: ChunkTrouble): string {
  return extractError(chunkProblem(trouble));
}

export function chunkProblem(trouble: ChunkTrouble): string {
  return {
    missing: `reading file "/ds/store1/.chunks/${CHUNK.slice(0, 4)}/${CHUNK}" failed: No such file or directory (os error 2)`,
    corrupt: `Failed to parse chunk ${CHUNK} - Data blob has wrong CRC checksum.`,
    empty: `Failed to parse chunk ${CHUNK} - blob too small (0 bytes).`,
  }[trouble];
}

/** The client's error when a restore fails in the middle of a file. */
export function extractError(why: string): string {
  return `Error: error extracting archive - encountered unexpected error during extraction: error at entry "f5": failed to extract file: failed to copy file contents: ${why}`;
}

function cryptMode(storage: StorageSpec, archive: Archive): string {
  return storage.encryptionKey === undefined || archive.encrypted === null
    ? "'--crypt-mode=none'"
    : "'--crypt-mode=encrypt' '--keyfd=12'";
}

export function restoreCommand(storage: StorageSpec, archive: Archive, vmid: number): string {
  return `${IN_CONTAINER}/usr/bin/proxmox-backup-client restore ${cryptMode(storage, archive)} ${snapshotName(archive.volid)} root.pxar /var/lib/lxc/${vmid}/rootfs --allow-existing-dirs --repository ${repository(archive.storage)}${inNamespace(storage)}`;
}

/** The command that reads the config before anything is restored. */
export function configCommand(storage: StorageSpec, archive: Archive): string {
  return `/usr/bin/proxmox-backup-client restore ${cryptMode(storage, archive)} ${snapshotName(archive.volid)} pct.conf - --repository ${repository(archive.storage)}${inNamespace(storage)}`;
}

function inNamespace({ namespace }: StorageSpec): string {
  return namespace === undefined ? '' : ` --ns ${namespace}`;
}

/** The command that writes a backup. `quoted`: as the error message shows it. */
export function backupCommand(
  storage: StorageSpec,
  { vmid, from, at }: { vmid: number; from: string; at: number },
  quoted = false,
): string {
  const quote = (option: string): string => (quoted ? `'${option}'` : option);
  const crypt =
    storage.encryptionKey === undefined
      ? quote('--crypt-mode=none')
      : `${quote('--crypt-mode=encrypt')} ${quote('--keyfd=14')}`;
  const excluded = ['/tmp/?*', '/var/tmp/?*', '/var/run/?*.pid'].map((path) => quote(`--exclude=${path}`));
  const device = from.startsWith('/mnt/') ? `${from}/./` : `${from}/.`;
  return `${IN_CONTAINER}/usr/bin/proxmox-backup-client backup ${crypt} pct.conf:/var/tmp/vzdumptmp1_${vmid}/etc/vzdump/pct.conf root.pxar:${from} --include-dev ${device} --skip-lost-and-found ${excluded.join(' ')} --backup-type ct --backup-id ${vmid} --backup-time ${Math.floor(at / 1000)} --entries-max 1048576 --repository ${repository(storage.id)}${inNamespace(storage)}`;
}

/** A line printed by the client itself, which ends in four spaces. */
function messageIn(line: string): string {
  return `${line}    `;
}

/** The client's messages before the server accepts any data. */
export function helloLines(
  storage: StorageSpec,
  what: { vmid: number; volid: string; node: string; from: string; at: number },
): string[] {
  const { volid, node, at } = what;
  const namespace = storage.namespace === undefined ? '' : `[${storage.namespace}]:`;
  return [
    'set max number of entries in memory for file-based backups to 1048576',
    `run: ${backupCommand(storage, what)}`,
    messageIn(`Starting backup: ${namespace}${snapshotName(volid)}`),
    messageIn(`Client name: ${node}`),
    messageIn(`Starting backup protocol: ${cTime(at)}`),
  ].map((line) => `INFO: ${line}`);
}

/** The client's messages at the start of the upload. */
export function uploadLines(
  storage: StorageSpec,
  { vmid, from, previous }: { vmid: number; from: string; previous: number | null },
): string[] {
  const { encryptionKey } = storage;
  const to = repository(storage.id).replace('.lab:', '.lab:8007:');
  return [
    ...(encryptionKey === undefined
      ? []
      : [
          messageIn('Using encryption key from file descriptor..'),
          messageIn(`Encryption key fingerprint: ${encryptionKey.slice(0, KEY_SHOWN)}`),
        ]),
    messageIn(
      previous === null
        ? 'No previous manifest available.'
        : `Downloading previous manifest (${cTime(previous)})`,
    ),
    messageIn(
      `Upload config file '/var/tmp/vzdumptmp1_${vmid}/etc/vzdump/pct.conf' to '${to}' as pct.conf.blob`,
    ),
    messageIn(`Upload directory '${from}' to '${to}' as root.pxar.didx`),
  ].map((line) => `INFO: ${line}`);
}

/** The client's final messages. `seconds`: the duration of the upload. An incremental backup sends little data. */
export function endLines(what: { mib: number; seconds: number; at: number; incremental: boolean }): string[] {
  const { mib, seconds, at, incremental } = what;
  const sent = incremental ? mib / 10 : mib;
  return [
    `root.pxar: had to backup ${sent.toFixed(3)} MiB of ${mib.toFixed(3)} MiB (compressed ${(sent / 2).toFixed(3)} MiB) in ${seconds.toFixed(2)} s (average ${(sent / seconds).toFixed(3)} MiB/s)`,
    ...(incremental
      ? [`root.pxar: backup was done incrementally, reused ${(mib - sent).toFixed(1)} MiB (90.0%)`]
      : []),
    'Uploaded backup catalog (476.523 KiB)',
    messageIn(`Duration: ${seconds.toFixed(2)}s`),
    messageIn(`End Time: ${cTime(at)}`),
  ].map((line) => `INFO: ${line}`);
}

/** `Wed Aug 20 02:01:33 2025` */
function cTime(at: number): string {
  const [weekday = '', day = '', month = '', year = '', time = ''] = new Date(at)
    .toUTCString()
    .replace(',', '')
    .split(' ');
  return `${weekday} ${month} ${day.replace(/^0/, ' ')} ${time} ${year}`;
}
