/**
 * Recordings of a single node's first container, of the cluster that was then made from the node, and of quorum lost in the
 * middle of a task.
 */

import { at, CLUSTER, DEATH_WORLD, LOCAL, moveConfig, NOT_IN_LAB, SHARED } from './replay-world.ts';
import type { Part } from './replay.ts';

const BROKEN = 'the test node was not fully set up (no qemu-img, and a container that stopped unexpectedly)';

export const firstContainer: Part = {
  files: ['8/01-create-start'],
  start: at('6B034D29'),
  world: {
    ...CLUSTER,
    cluster: null,
    nodes: [{ name: 'pve1', ip: '10.88.0.1' }],
    storages: [LOCAL, SHARED],
    containers: [],
    tokens: [],
  },
  skip: [
    [/add shared dir storage/, 'endpoint not in the lab: changing storages'],
    [/^8\/01-create-start#(1|2|3|4|11|12|13|14|25|26|27|28|29)$/, BROKEN],
  ],
};

export const joined: Part = {
  files: ['8/02-cluster'],
  start: at('6B034E2D'),
  world: { ...CLUSTER, storages: [LOCAL, SHARED], containers: [], tokens: [] },
  skip: NOT_IN_LAB,
};

const PARTITION = at('6B0355D2');

export const partition: Part = {
  files: ['8/12-partition-and-heal'],
  start: PARTITION,
  world: {
    ...DEATH_WORLD,
    containers: DEATH_WORLD.containers.map((guest) =>
      guest.vmid === 103 ? { ...guest, running: false } : guest,
    ),
    backups: [
      {
        vmid: 103,
        storage: 'shared',
        ageSeconds: PARTITION - Date.UTC(2026, 10, 22, 20, 43, 59) / 1000,
      },
    ],
  },
  before: {
    // The container had no config at that time, but its backup existed.
    '#0': (replay) => replay.does('DELETE', '/nodes/pve3/lxc/103'),
    '#9': async (replay) => {
      // On the real node, the container had ended before the link was up again.
      await replay.does('POST', '/nodes/pve3/lxc/103/status/stop');
      replay.lab.cut('pve3');
      await replay.pass(10);
      moveConfig(replay, 103, 'pve3', null);
    },
    '#23': async (replay) => {
      replay.lab.mendNetwork('pve3');
      await replay.pass(10);
    },
  },
  skip: [
    ...NOT_IN_LAB,
    [/resources vm|pve1 lxc list|local content/, 'lists guests from recordings that are not replayed here'],
    [/delete disk of still running/, 'that disk had been removed outside of the API'],
  ],
};

export const quorumLost: Part = {
  files: ['8/16-quorum-lost-midway'],
  start: at('6B035897'),
  arrival: 'pve3',
  world: {
    ...CLUSTER,
    throughputMiB: 2,
    storages: [LOCAL, SHARED],
    containers: [],
    tokens: [],
  },
  before: {
    // For the API of the cut-off node, the failure of both other nodes looks the same.
    '#10': async (replay) => {
      await replay.pass(1);
      replay.lab.kill('pve1');
      replay.lab.kill('pve2');
      await replay.pass(10);
    },
    '#14': (replay) => replay.pass(200),
    '#19': async (replay) => {
      replay.lab.revive('pve1');
      replay.lab.revive('pve2');
      await replay.pass(60);
    },
  },
  skip: NOT_IN_LAB,
};
