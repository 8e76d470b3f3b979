/** Two stand-alone nodes in one inventory. */

import type { StorageSpec } from '../../../lib/lab/spec.ts';
import { unplugged } from './inject.ts';
import { healthyInventory, healthyWorld, type DoctorSetup } from './run-doctor.ts';

const SHARE = { export: 'nas' };

/** `storages`: each node's `nas`. `vmid`: that of the guest on pve2; the one on pve1 has 101. */
export function twins(
  setup: DoctorSetup,
  storages: readonly [Partial<StorageSpec>, Partial<StorageSpec>] = [SHARE, SHARE],
  vmid = 101,
): void {
  for (const [index, nas] of storages.entries()) {
    const [n, own] = [index + 1, index === 0 ? 101 : vmid];
    const healthy = healthyWorld([n], null);
    const world = {
      ...healthy,
      containers: healthy.containers.map((guest) => ({ ...guest, vmid: own, mac: `BC:24:11:00:0${n}:00` })),
      backups: (healthy.backups ?? []).map((backup) => ({
        ...backup,
        vmid: own,
        ageSeconds: backup.ageSeconds + n,
      })),
      storages: healthy.storages.map((storage) => (storage.id === 'nas' ? { ...storage, ...nas } : storage)),
    };
    if (index === 0) setup.world = world;
    else setup.others.push(world);
    setup.files[index === 0 ? 'home.yaml' : 'other.yaml'] = unplugged(healthyInventory([n]))
      .replace('cluster: home', `cluster: pve${n}`)
      .replace(`vmid: 10${n}`, `vmid: ${own}`)
      .replace(`nodes: [pve${n}]`, `nodes: [pve${3 - n}/pve${3 - n}]`)
      .replace('auto: true', 'auto: true, returnRisk: accepted');
  }
}
