/** Archive names and their timestamps. */

import { ApiError } from '../api/http.ts';
import { KINDS, type Kind } from '../guests/kind.ts';
import type { StorageSpec } from '../spec.ts';
import { isPbs } from './types.ts';

/** The volid of a backup that starts at `at`. */
export function archiveVolid(
  storage: StorageSpec,
  { kind, vmid }: { readonly kind: Kind; readonly vmid: number },
  at: number,
  extension: string,
): string {
  return isPbs(storage)
    ? `${storage.id}:backup/${KINDS[kind].ha}/${vmid}/${new Date(at).toISOString().slice(0, 19)}Z`
    : `${storage.id}:backup/vzdump-${kind}-${vmid}-${archiveStamp(at)}.${extension}`;
}

/** `2026_11_22-20_16_47`, in UTC like the nodes' clocks. */
export function archiveStamp(at: number): string {
  const text = new Date(at).toISOString();
  return `${text.slice(0, 10).replaceAll('-', '_')}-${text.slice(11, 19).replaceAll(':', '_')}`;
}

/** `2026-11-22 20:16:47` */
export function logStamp(at: number): string {
  return new Date(at).toISOString().slice(0, 19).replace('T', ' ');
}

const STAMP = String.raw`\d{4}_\d\d_\d\d-\d\d_\d\d_\d\d`;
const FILE = new RegExp(
  `^[^:]+:backup/vzdump-(?:lxc-(\\d+)-${STAMP}\\.tar|qemu-(\\d+)-${STAMP}\\.vma)(?:\\.zst|\\.gz|\\.lzo)?$`,
);
const SNAPSHOT = /^[^:]+:backup\/(?:ct\/(\d+)|vm\/(\d+))\/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/;

/** The guest that an archive belongs to, according to its name; null if the volid is not an archive. */
export function archiveOwner(volid: string): { readonly kind: Kind; readonly vmid: number } | null {
  const [, ct, vm] = FILE.exec(volid) ?? SNAPSHOT.exec(volid) ?? [];
  if (ct !== undefined) return { kind: 'lxc', vmid: Number(ct) };
  return vm === undefined ? null : { kind: 'qemu', vmid: Number(vm) };
}

export function archiveVmid(volid: string): number | null {
  return archiveOwner(volid)?.vmid ?? null;
}

/** Proxmox's error for a volume name that it can't parse. */
export function badVolume(storage: StorageSpec | undefined, volid: string): ApiError {
  const name = volid.slice(volid.indexOf(':') + 1);
  return new ApiError(
    500,
    storage !== undefined && isPbs(storage)
      ? `unable to parse PBS volume name '${name}'`
      : `unable to parse directory volume name '${name}'`,
  );
}

/** Whether a backup is on a backup server. */
export function isSnapshot({ volid }: { readonly volid: string }): boolean {
  return /:backup\/(ct|vm)\//.test(volid);
}
