import { majorOf } from '../release.ts';
import type { World } from '../world.ts';
import type { HaResource } from './ha.ts';

/**
 * Measured (docs/dev/proxmox.md, “Autostart block”, and its recordings' timelines), in milliseconds.
 */
const TIMES = {
  /** How often the CRM processes its entries. */
  round: 10_000,
  /** From adding an entry for a guest on a failed node until the CRM stops waiting for that node's LRM. */
  stopWait: 60_000,
  /** From the failure of a node with an active LRM until the CRM fences the node's services. */
  fence: 69_000,
} as const;

/** The CRM's state for an entry; null: the CRM has not processed the entry yet, or ignores it. */
export function crmState({ core, cfs, nodes, guests }: World, resource: HaResource): string | null {
  const owner = cfs.find(resource.vmid);
  const node = owner === null ? undefined : nodes.find(owner);
  if (resource.state === 'ignored' || owner === null || node === undefined) return null;
  if (resource.isMisplaced === true) return 'error';
  const age = core.since(resource.since);
  const dead = !node.member;
  if (dead && resource.enrolledAlive && core.since(node.silentSince ?? core.now()) >= TIMES.fence)
    return 'fence';
  if (age < TIMES.round) return null;
  if (resource.state === 'started') return 'started';
  const stopping = dead ? !resource.enrolledAlive && age < TIMES.stopWait : !resource.inert;
  return stopping && (dead || guests.copy(owner, resource.vmid) !== undefined) ? 'request_stop' : 'stopped';
}

/** The state of an entry as `ha-manager status` prints it. */
export function serviceState(world: World, resource: HaResource): string {
  if (resource.state === 'ignored') return 'ignored';
  const crm = crmState(world, resource);
  const owner = world.cfs.find(resource.vmid);
  const running = owner !== null && world.guests.copy(owner, resource.vmid) !== undefined;
  switch (crm) {
    case null:
      return 'queued';
    case 'started':
      return running ? 'started' : 'starting';
    case 'stopped':
      return resource.state;
    default:
      return crm;
  }
}

/** The `ha` part of a guest's status/current. */
export function managedAs(world: World, vmid: number): Record<string, unknown> {
  const managed = world.ha.managing(vmid);
  if (managed === undefined) return { managed: 0 };
  return {
    managed: 1,
    state: managed.state === 'disabled' ? 'stopped' : managed.state,
    ...(majorOf(world) < 9 ? { group: managed.group ?? null } : {}),
  };
}
