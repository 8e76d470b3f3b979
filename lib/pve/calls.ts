/**
 * Builds every call that changes something, with the exact parameters. They never contain `skiplock`, `unique` or
 * `start`.
 */

import { guestLabel, type GuestRef } from '../model/cluster/guest-kind.ts';
import { storageOf } from '../model/cluster/volid.ts';
import { PveError } from '../util/errors.ts';
import type { Call } from './http/transport.ts';
import type { ConfigChanges, NewVm, RestoreRequest, VzdumpRequest } from './requests.ts';

/**
 * Joins encoded segments to a path. Throws PveError (not sent) for a segment that would lead elsewhere: in a URL, `..`
 * means the parent, encoded or not.
 */
export function path(...segments: readonly (string | number)[]): string {
  for (const segment of segments)
    if (/^\.{0,2}$/.test(String(segment)))
      throw new PveError(`"${segment}" is not a valid name in Proxmox VE, so the request was not sent`, {
        outcome: 'not-sent',
      });
  return segments.map((segment) => `/${encodeURIComponent(segment)}`).join('');
}

/** The API path of a guest on a node. */
export function guestPath(
  node: string,
  { vmid, type = 'lxc' }: GuestRef,
  ...rest: readonly string[]
): string {
  return path('nodes', node, type, vmid, ...rest);
}

export function serviceStatePath(node: string, service: string): string {
  return path('nodes', node, 'services', service, 'state');
}

/** PVE's limits for what it stores as text. */
const NOTES_MAX = 1024;

/**
 * The backup call. It disables pruning (`remove=0`) unless `prune` is set, since ProxWarden decides which backups may
 * be deleted. If the storage has reached its retention limit, PVE refuses `remove=0`: see lib/act/backup/vzdump.ts.
 */
export function vzdumpCall(node: string, request: VzdumpRequest & GuestRef): Call {
  return {
    method: 'POST',
    path: path('nodes', node, 'vzdump'),
    params: {
      vmid: request.vmid,
      storage: request.storage,
      mode: request.mode,
      compress: 'zstd',
      remove: request.prune === true,
      'notes-template': notesTemplate(request.notes),
      ...(request.lockWaitMinutes === undefined ? {} : { lockwait: request.lockWaitMinutes }),
      ...(request.protect === true ? { protected: true } : {}),
      ...(request.isSilent === true
        ? { 'notification-mode': 'legacy-sendmail', mailnotification: 'failure' }
        : {}),
      ...(request.readAll === true ? { 'pbs-change-detection-mode': 'data' } : {}),
    },
    what: `vzdump of ${guestLabel(request)} on ${node}`,
    node,
  };
}

/**
 * Writes notes as a template of one line: backslashes and line breaks are escaped, and the escaped text has a limit.
 * Text that looks like a variable is split: PVE would fill it in, or refuse one that it doesn't know (PVE's source;
 * unmeasured).
 */
function notesTemplate(notes: string): string {
  let escaped = '';
  for (const character of notes.replaceAll('\r\n', '\n').replaceAll(/\{(?=\{)/g, '{ ')) {
    const next = character === '\\' ? '\\\\' : character === '\n' ? '\\n' : character;
    if (escaped.length + next.length > NOTES_MAX) break;
    escaped += next;
  }
  return escaped;
}

/**
 * The restore call. It has no `start`, since a copy is started by a separate call. `force` is only for a retired copy
 * whose data exists elsewhere.
 */
export function restoreCall(node: string, request: RestoreRequest): Call {
  return {
    method: 'POST',
    path: request.type === 'qemu' ? path('nodes', node, 'qemu') : path('nodes', node, 'lxc'),
    params: {
      vmid: request.vmid,
      ...(request.type === 'qemu'
        ? { archive: request.volid }
        : { ostemplate: request.volid, restore: true }),
      force: request.force === true ? true : undefined,
      'allow-identity-mismatch': request.allowsOtherUid === true ? true : undefined,
      storage: request.storage,
      onboot: false,
      description: request.description,
      tags: request.tags?.join(';'),
      pool: request.pool,
      ...request.mounts,
      ...request.nets,
      ...request.devices,
    },
    what: `restore of ${guestLabel(request)} on ${node}`,
    node,
  };
}

/** The call that creates a VM. It sets only what a token created by `init` is allowed to set. */
export function createVmCall(
  node: string,
  { vmid, name, description, pool, nets, storage, diskMiB, isEmulated }: NewVm,
): Call {
  return {
    method: 'POST',
    path: path('nodes', node, 'qemu'),
    params: {
      vmid,
      name,
      description,
      pool,
      ...nets,
      scsi0: `${storage}:${diskMiB / 1024}`,
      kvm: isEmulated === true ? false : undefined,
    },
    what: `creation of VM ${vmid} on ${node}`,
    node,
  };
}

/**
 * The call that changes a guest's power state. `seconds`: how long a shutdown may take before its task fails; it is
 * never turned into a stop.
 */
export function powerCall(
  node: string,
  guest: GuestRef,
  action: 'start' | 'stop' | 'shutdown' | 'resume',
  seconds?: number,
): Call {
  return {
    method: 'POST',
    path: guestPath(node, guest, 'status', action),
    // A running shutdown would block the stop until its own timeout. Only our own shutdown can be overruled.
    params: { timeout: seconds, 'overrule-shutdown': action === 'stop' ? true : undefined },
    what: `${action} of ${guestLabel(guest)} on ${node}`,
    node,
  };
}

export function shutdownCall(node: string, guest: GuestRef, seconds: number, force = false): Call {
  const call = powerCall(node, guest, 'shutdown', seconds);
  return force ? { ...call, params: { ...call.params, forceStop: 1 } } : call;
}

/** The delete call. It has no `force` and no `purge`, so it is refused while the guest runs or is under HA. */
export function destroyCall(node: string, guest: GuestRef): Call {
  return {
    method: 'DELETE',
    path: guestPath(node, guest),
    what: `removal of ${guestLabel(guest)} on ${node}`,
    node,
  };
}

/** The call that changes a guest's config. Empty tags and an empty description delete the old ones. */
export function setConfigCall(
  node: string,
  guest: GuestRef,
  { onboot, protection, tags, description, nets, hardware, deleteDevices = [], digest }: ConfigChanges,
): Call {
  const deletedKeys = [
    ...(tags?.length === 0 ? ['tags'] : []),
    ...(description === '' ? ['description'] : []),
    ...deleteDevices,
  ];
  return {
    method: 'PUT',
    path: guestPath(node, guest, 'config'),
    params: {
      onboot,
      protection,
      tags: tags === undefined || tags.length === 0 ? undefined : tags.join(';'),
      description: description === '' ? undefined : description,
      delete: deletedKeys.length === 0 ? undefined : deletedKeys.join(','),
      digest,
      ...nets,
      ...hardware,
    },
    what: `config change of ${guestLabel(guest)} on ${node}`,
    node,
  };
}

export function protectCall(node: string, volid: string, on: boolean): Call {
  return {
    method: 'PUT',
    path: path('nodes', node, 'storage', storageOf(volid), 'content', volid),
    params: { protected: on },
    what: `${on ? 'protecting' : 'unprotecting'} backup ${volid}`,
    node,
  };
}

export function noteCall(node: string, volid: string, notes: string): Call {
  return {
    method: 'PUT',
    path: path('nodes', node, 'storage', storageOf(volid), 'content', volid),
    params: { notes },
    what: `setting the notes of backup ${volid}`,
    node,
  };
}

export function deleteBackupCall(node: string, volid: string): Call {
  return {
    method: 'DELETE',
    path: path('nodes', node, 'storage', storageOf(volid), 'content', volid),
    what: `removal of backup ${volid}`,
    node,
  };
}

/** The call that takes the node down, with everything on it. */
export function powerNodeCall(node: string, command: 'reboot' | 'shutdown'): Call {
  return {
    method: 'POST',
    path: path('nodes', node, 'status'),
    params: { command },
    what: `${command} of node ${node}`,
    node,
  };
}

export function onbootDelayCall(node: string, seconds: number): Call {
  return {
    method: 'PUT',
    path: path('nodes', node, 'config'),
    params: seconds === 0 ? { delete: 'startall-onboot-delay' } : { 'startall-onboot-delay': seconds },
    what: `change of the start delay of ${node}`,
    node,
  };
}

export function stopTaskCall(node: string, upid: string): Call {
  return {
    method: 'DELETE',
    path: path('nodes', node, 'tasks', upid),
    what: `stopping a task on ${node}`,
    node,
  };
}

/** Builds a call that only reads. */
export function getCall(
  what: string,
  node: string | null,
  url: string,
  params: NonNullable<Call['params']> = {},
): Call {
  return { method: 'GET', path: url, params, what, node };
}

export function configCall(node: string, guest: GuestRef): Call {
  return getCall(
    `reading the configuration of ${guestLabel(guest)} on ${node}`,
    node,
    guestPath(node, guest, 'config'),
  );
}

/** The call that reads the config inside an archive. */
export function archivedCall(node: string, volid: string): Call {
  const url = path('nodes', node, 'vzdump', 'extractconfig');
  return getCall(`reading the configuration in ${volid}`, node, url, { volume: volid });
}
