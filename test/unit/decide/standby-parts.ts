/** A standby as its node describes it. */

import type { ObservedStandby } from '../../../lib/model/copies/standby.ts';
import { HOUR, MAC, MINUTE, NOW } from '../../support/decide/parts.ts';

/** A standby of `dns` on pve3: stopped, disconnected, and never started. */
export function seenStandby(patch: Partial<ObservedStandby> = {}): ObservedStandby {
  return {
    container: 'dns',
    cluster: 'home',
    node: 'pve3',
    vmid: 999_100_101,
    source: 'nas:backup/vzdump-lxc-101-2026_11_22-11_00_00.tar.zst',
    backupAt: NOW - HOUR,
    operation: 'op-1',
    at: NOW - 30 * MINUTE,
    nets: { net0: `name=eth0,bridge=vmbr0,hwaddr=${MAC}` },
    readAt: NOW,
    status: 'stopped',
    onboot: false,
    lock: null,
    cutOff: true,
    digest: 'd1',
    startedSinceRestore: false,
    ...patch,
  };
}
