import { macIn, netKeys, parseProperties } from './config.ts';
import type { GuestConfig } from './config.ts';
import type { Kind } from './kind.ts';
import type { Disk } from '../storage/storage.ts';
import type { Ended } from './programs.ts';

/** A running copy of a guest. It depends on its node and its disk, not on its config, which can be moved away while the copy runs. */
export interface LabCopy {
  readonly node: string;
  readonly vmid: number;
  readonly kind: Kind;
  readonly pid: number;
  readonly startedAt: number;
  /** When its system began to boot. A VM that is reset keeps its process. */
  readonly bootedAt: number;
  /**
   * For a VM: when it is `paused`, started only for a backup (`prelaunch`), or has no room for its writes (`io-error`), it has
   * a process, but its guest does nothing.
   */
  readonly state: 'running' | 'paused' | 'prelaunch' | 'io-error';
  readonly hostname: string;
  readonly mac: string | null;
  readonly linkDown: boolean;
  readonly disk: Disk | null;
  readonly memoryMiB: number;
  /** For a VM: its network cards are in their own network namespace, with a carrier and away from all bridges. */
  readonly apart?: true;
  /** QEMU does not answer. The guest stands still, and nobody can tell. */
  readonly hangs: boolean;
  /** For a VM: the programs that its agent has run, by pid; `at`: when. */
  readonly programs: Map<number, Ended & { readonly at: number }>;
}

/** The network link of a copy. It is up if any card is still connected, because one is enough to disturb others (recorded on 9.1). */
export function linkOf(config: GuestConfig): Pick<LabCopy, 'mac' | 'linkDown'> {
  const nets = netKeys(config).map((key) => parseProperties(config.values.get(key) ?? ''));
  return {
    mac: nets[0] === undefined ? null : macIn(nets[0]),
    linkDown: nets.length > 0 && nets.every((net) => net.get('link_down') === '1'),
  };
}

/** The identity that an original shares with every copy restored from it. */
export function identityOf(copy: LabCopy): string {
  return copy.mac ?? copy.disk?.content.identity ?? `${copy.node}/${copy.vmid}`;
}
