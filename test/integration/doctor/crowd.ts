/** A node whose guests compete for the memory of another node. */

import { WorldFile, worldOf } from '../../support/harness/world.ts';
import { healthyInventory, type DoctorSetup } from './run-doctor.ts';

const THERE = [1, 4, 5, 6];

/**
 * Puts the containers `there` on pve1. Their only target is pve2, which has memory for `room` of them. The backups of
 * those in `outdated` are too old.
 */
export function crowded(setup: DoctorSetup, room: number, there = THERE, outdated: number[] = []): void {
  const world = worldOf(
    WorldFile.parse({
      nodes: [
        { name: 'pve1', memoryMiB: 8192 },
        { name: 'pve2', memoryMiB: 1024 * room + 1280 },
        { name: 'pve3', memoryMiB: 8192 },
      ],
      containers: there.map((n) => ({
        vmid: 100 + n,
        name: `ct${n}`,
        node: 'pve1',
        memoryMiB: 1024,
        serves: [`http 10.0.0.${100 + n}:80`],
      })),
      backups: there.map((n) => ({ vmid: 100 + n, age: outdated.includes(n) ? '60h' : '4h' })),
    }),
  );
  setup.world = { ...world, nodes: world.nodes.map((node, n) => ({ ...node, ip: `10.0.0.${11 + n}` })) };
  const text = healthyInventory([1, 2, 3]);
  setup.files['home.yaml'] =
    text.slice(0, text.indexOf('containers:')) +
    `containers:\n${there.map((n) => `  ct${n}:\n    vmid: ${100 + n}\n    nodes: [pve2]\n    checks: [http: 'http://10.0.0.${100 + n}/']\n`).join('')}`;
}
