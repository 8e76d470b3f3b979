/**
 * The calls that a hung storage or container can block without a limit (docs/dev/proxmox.md, “Hung storages”). Calls about
 * a VM are not among them, since Proxmox VE limits its waits for QEMU and the guest agent.
 */

import type { LostCall } from '../../model/cluster/lost-call.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { Call } from './transport.ts';

/** pveproxy ends a call after this time. Until then, a call is only slow. */
export const PROXY_LIMIT_MS = 30_000;
/** The time for a call that should get all of that, including its way to the node. */
export const PATIENT_MS = PROXY_LIMIT_MS + 1_000;

const ALL_STORAGES = 'all storages';
const ALL_CONTAINERS = 'all containers';

export interface Blocking extends Pick<LostCall, 'node' | 'subject' | 'vmid'> {
  readonly kind: 'sizes' | 'content' | 'container';
  /** The subjects that it waits for as well. */
  readonly includes?: readonly string[] | undefined;
}

const ofStorage = (id: string): string => `storage ${id}`;

/** Null: nothing that hangs on its node blocks this call. */
export function blockingOf({ method, path, params = {}, node, activates }: Call): Blocking | null {
  if (node === null) return null;
  const [area, id, part] = path.split('/').slice(3);
  if (area === 'storage') {
    if (id === undefined)
      return {
        node,
        kind: 'sizes',
        subject: `the storages for ${String(params['content'])}`,
        includes: activates?.map(ofStorage),
      };
    return part === 'status'
      ? { node, kind: 'sizes', subject: ALL_STORAGES }
      : { node, kind: 'content', subject: ofStorage(id) };
  }
  // `extractconfig`, or a restore.
  const archive = params['volume'] ?? params['ostemplate'] ?? params['archive'];
  if (typeof archive === 'string') {
    const includes = typeof params['storage'] === 'string' ? [ofStorage(params['storage'])] : [];
    return { node, kind: 'content', subject: ofStorage(storageOf(archive)), includes };
  }
  if (area !== 'lxc') return null;
  if (id === undefined && method === 'GET') return { node, kind: 'container', subject: ALL_CONTAINERS };
  // Proxmox VE applies a changed config to the running container.
  const asksContainer = method === 'GET' ? part === 'status' || part === 'interfaces' : part === 'config';
  return asksContainer ? { node, kind: 'container', subject: `CT ${id}`, vmid: Number(id) } : null;
}

export function isAboutContainer({ subject, vmid }: Pick<LostCall, 'subject' | 'vmid'>): boolean {
  return vmid !== undefined || subject === ALL_CONTAINERS;
}

/** The storage whose files the call waits for. */
export function storageIn({ subject }: Pick<LostCall, 'subject'>): string | undefined {
  return /^storage (\S+)$/.exec(subject)?.[1];
}

/** Whether the call waits for everything that the lost one waits for. */
export function sharesCause({ subject, includes = [] }: Blocking, lost: LostCall): boolean {
  if (subject === ALL_STORAGES) return !isAboutContainer(lost);
  if (subject === ALL_CONTAINERS) return isAboutContainer(lost);
  return subject === lost.subject || includes.includes(lost.subject);
}
