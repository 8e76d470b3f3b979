/** A pair for tests: pve1 of `home` and its witness pve2 of `cellar`. */

import assert from 'node:assert/strict';
import { plugFingerprints, type PairedCluster } from '../../../lib/decide/nodes/pair.ts';
import type { PairCheck } from '../../../lib/model/cluster/pair.ts';
import type { Inventory } from '../../../lib/model/inventory/inventory.ts';

export const NODE = 'home/pve1';
export const PEER = 'cellar/pve2';

export function paired(inventory: Inventory): { inventory: Inventory; cluster: PairedCluster } {
  const { home } = inventory.clusters;
  assert.ok(home !== undefined);
  const pair = { node: 'pve1', peer: { cluster: 'cellar', node: 'pve2' }, plugsRestoreLastState: true };
  const cluster = { ...home, pair };
  return { inventory: { ...inventory, clusters: { home: cluster } }, cluster };
}

export function passedCheck(cluster: PairedCluster, at: number, ip = '10.0.0.11'): PairCheck {
  return {
    at,
    url: `https://${ip}:8006/`,
    witness: { result: 'online', detail: 'it responds' },
    plugs: plugFingerprints(cluster),
    powerOnSettings: [],
    onbootDelay: 120,
    staysOff: false,
    addresses: [ip],
    macs: [],
  };
}
