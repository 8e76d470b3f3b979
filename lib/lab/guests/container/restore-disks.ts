/**
 * The disks of a restored container: as described in its archive or, if the call specifies any, entirely as in the
 * call.
 */

import type { Caller } from '../../api/access/auth.ts';
import { ApiError } from '../../api/http.ts';
import { TaskFailure } from '../../tasks.ts';
import { parseConfig, parseProperties, sizeMiB } from '../config.ts';
import type { GuestConfig } from '../config.ts';
import type { CreateRequest } from './create.ts';

/** A new volume. `options`: the rest of its config line, without the size. */
interface NewVolume {
  readonly key: string;
  readonly storage: string;
  readonly sizeMiB: number;
  readonly options: string;
}

export interface MountPlan {
  readonly volumes: readonly NewVolume[];
  /** Mounts of paths on the node, which are set last. */
  readonly paths: ReadonlyMap<string, string>;
}

const MOUNT = /^(rootfs|mp\d+)$/;

/** The mount points that a call names, including the root disk. */
export function givenMounts(given: ReadonlyMap<string, string>): [string, string][] {
  return [...given].filter(([key]) => MOUNT.test(key)).toSorted(byKey);
}

/** The mount points of a config. */
export function mountsOf({ values }: GuestConfig): [string, string][] {
  return [...values].filter(([key]) => MOUNT.test(key)).toSorted(byKey);
}

function byKey([a]: [string, string], [b]: [string, string]): number {
  return rank(a) - rank(b);
}

function rank(key: string): number {
  return key === 'rootfs' ? -1 : Number(key.slice(2));
}

/** Validates the given mount points before a task exists. The error messages are from Proxmox's source; unmeasured. */
export function checkGivenMounts(caller: Caller, given: ReadonlyMap<string, string>): void {
  const mounts = givenMounts(given);
  for (const [, value] of mounts)
    if (value.startsWith('/') && caller.id !== 'root@pam')
      throw new ApiError(
        403,
        `Permission check failed (mount point type ${kindOf(value)} is only allowed for root@pam)`,
      );
  if (mounts.length > 0 && !given.has('rootfs'))
    throw new ApiError(500, "mount points configured, but 'rootfs' not set - aborting");
}

function kindOf(value: string): string {
  return value.startsWith('/dev/') ? 'device' : 'bind';
}

/**
 * Plans the disks of a restore. Throws TaskFailure with Proxmox's messages (from its source; unmeasured except for the
 * size of the root disk).
 */
export function planMounts(caller: Caller, request: CreateRequest, archive: string): MountPlan {
  const failed = (why: string): TaskFailure =>
    new TaskFailure(`unable to restore CT ${request.vmid} - ${why}`);
  const volumes: NewVolume[] = [];
  const paths = new Map<string, string>();
  const given = givenMounts(request.given);
  if (given.length > 0) {
    for (const [key, value] of given) {
      if (value.startsWith('/')) {
        paths.set(key, value);
        continue;
      }
      const { volume, options } = split(value);
      const [, storage = '', gib = ''] = /^([^:\s]+):(\d+(?:\.\d+)?)$/.exec(volume) ?? [];
      if (storage === '') throw failed(`unable to parse volume ID '${volume}'`);
      volumes.push({ key, storage, sizeMiB: Number(gib) * 1024, options });
    }
    return { volumes, paths };
  }
  const archived = mountsOf(parseConfig(archive));
  if (!archived.some(([key]) => key === 'rootfs'))
    throw failed('rootfs configuration could not be recovered, please check and specify manually!');
  for (const [key, value] of archived) {
    if (value.startsWith('/')) {
      const kind = kindOf(value);
      if (key === 'rootfs')
        throw failed(`restoring rootfs to ${kind} mount is only possible by specifying -rootfs manually!`);
      if (caller.id !== 'root@pam')
        throw failed(`restoring '${key}' to ${kind} mount is only possible for root`);
      paths.set(key, value);
      continue;
    }
    const size = parseProperties(value).get('size');
    if (size === undefined) throw failed(`unable to detect disk size - please specify ${key} (size)`);
    volumes.push({ key, storage: request.storage, sizeMiB: sizeMiB(size), options: split(value).options });
  }
  return { volumes, paths };
}

/** Splits a mount point into its volume and its options without the size. */
function split(value: string): { volume: string; options: string } {
  const [volume = '', ...rest] = value.split(',');
  return { volume, options: rest.filter((part) => !part.startsWith('size=')).join(',') };
}
