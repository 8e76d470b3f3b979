import type { ServiceSpec } from '../spec.ts';
import type { Disk } from '../storage/storage.ts';
import { macIn, netKeys, parseProperties } from './config.ts';
import type { GuestConfig } from './config.ts';
import type { Kind } from './kind.ts';
/**
 * A running copy of a guest. It depends on its node and its disk, not on its config, which can be moved away while the
 * copy runs.
 */ import type { Load } from './load.ts';
import type { Ended } from './vm/programs.ts';

export interface LabCopy {
  readonly node: string;
  readonly vmid: number;
  readonly kind: Kind;
  readonly pid: number;
  readonly startedAt: number;
  /** When the guest's OS started to boot. A VM that is reset keeps its process. */
  readonly bootedAt: number;
  /**
   * A VM that is `paused`, asleep (`suspended`), started only for a backup (`prelaunch`) or out of disk space (`io-error`) has a process, but
   * its guest is not executing.
   */
  readonly state: 'running' | 'paused' | 'suspended' | 'prelaunch' | 'io-error';
  /** A slow shutdown that its OS has begun. A repair of its services sets `keepsServing`. */
  readonly shutdown?: { readonly since: number; keepsServing: boolean } | undefined;
  readonly hostname: string;
  readonly mac: string | null;
  readonly linkDown: boolean;
  /** The static address in a container's config. */
  readonly ip: string | undefined;
  readonly disk: Disk | null;
  readonly memoryMiB: number;
  /** For a VM: its network interfaces are in a separate network namespace, with a carrier but on no bridge. */
  readonly apart?: true;
  /** QEMU is not responding, or a backup has not thawed a container. The guest is frozen, but its status does not show that. */
  readonly hangs: boolean;
  loads?: readonly Load[];
  /** For a VM: the programs that its agent has run, by pid. `at`: the start time. */
  readonly programs: Map<number, Ended & { readonly at: number }>;
}

/**
 * The network link of a copy. It is up if any interface is still connected, because one is enough to cause a conflict
 * (recorded on 9.1).
 */
export function linkOf(config: GuestConfig): Pick<LabCopy, 'mac' | 'linkDown' | 'ip'> {
  const nets = netKeys(config).map((key) => parseProperties(config.values.get(key) ?? ''));
  return {
    mac: nets[0] === undefined ? null : macIn(nets[0]),
    ip: /^[\d.]+/.exec(nets[0]?.get('ip') ?? '')?.[0],
    linkDown: nets.length > 0 && nets.every((net) => net.get('link_down') === '1'),
  };
}

/** Whether a VM was paused, or has gone to sleep. */
export function isPaused(copy: LabCopy | undefined): boolean {
  return copy?.state === 'paused' || copy?.state === 'suspended';
}

/** The identity that an original shares with every copy restored from it. */
export function identityOf(copy: LabCopy): string {
  return copy.mac ?? copy.disk?.content.identity ?? `${copy.node}/${copy.vmid}`;
}

/** A service at the container's own address moves with the address in its config. */
export function servicesOf({ disk, ip }: LabCopy): readonly ServiceSpec[] {
  const { services = [], firstIp } = disk?.content ?? {};
  return ip === undefined || ip === firstIp
    ? services
    : services.map((service) => (service.host === firstIp ? { ...service, host: ip } : service));
}
