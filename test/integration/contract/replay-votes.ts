/** Recordings of two nodes, with and without a QDevice, on Proxmox VE 9.1.10. */

import type { WorldSpec } from '../../../lib/lab/spec.ts';
import { CRM, ct, WORLD } from './replay-nine.ts';
import { at } from './replay-world.ts';
import type { Part } from './replay.ts';

const START = at('6B25B36A');

const TWO = {
  ...WORLD,
  nodes: WORLD.nodes.slice(0, 2),
  containers: [
    ct(101, 'pve1'),
    ct(102, 'pve2'),
    ct(111, 'pve1', { hostname: 'spare1', running: false }),
    ct(112, 'pve2', { hostname: 'web12' }),
  ],
};

/** The time of the backup that these recordings restore. */
const BACKED_UP = Date.UTC(2026, 11, 18, 21, 25, 13) / 1000;

function backupAt(start: number): Pick<WorldSpec, 'backups'> {
  return { backups: [{ vmid: 102, storage: 'nas', ageSeconds: start - BACKED_UP }] };
}

const THIRD = 'lists a container of the third node, which had just been removed';

export const twoNodes9: Part = {
  files: ['9/22-two-nodes-pvecm-expected'],
  start: START,
  world: { ...TWO, ...backupAt(START) },
  before: {
    'T0: RUN 1: pve2 power cut': async (replay) => {
      replay.lab.kill('pve2');
      await replay.pass(11);
    },
    'T0: pvecm expected 1': async (replay) => {
      replay.lab.expectOne('pve1');
      await replay.pass(1);
    },
    'T0: RUN 2a: pve2 gets power, link fine': async (replay) => {
      replay.lab.revive('pve2');
      // The recorded nodes shared a kernel, so their mounts were not 43 s slower after the cut.
      await replay.pass(42 + 43);
    },
  },
  skip: [
    [/HA status/, CRM],
    [/resources after delnode/, THIRD],
  ],
};

export const oneVote9: Part = {
  files: ['9/27-two-nodes-boot-alone-two_node-active-ha'],
  start: START + 292,
  world: {
    ...TWO,
    containers: TWO.containers.map((guest) => (guest.vmid === 111 ? { ...guest, running: true } : guest)),
  },
  before: {
    'T0: RUN 2b: pve2 dies; pvecm expected 1; pve2 boots with the link cut': async (replay) => {
      replay.lab.kill('pve2');
      await replay.pass(11);
      replay.lab.expectOne('pve1');
      await replay.pass(1);
    },
    '[T+12.7s] pve2 has power, its link is cut': async (replay) => {
      replay.lab.revive('pve2');
      await replay.pass(60);
    },
  },
  skip: [
    [/HA status/, CRM],
    [/cluster status$/, 'two_node: 1, which was set in between: compared in votes.test.ts'],
  ],
};

export const qdevice9: Part = {
  files: ['9/29-qdevice'],
  start: START + 800,
  world: { ...TWO, ...backupAt(START + 800), qdevice: { host: '10.199.9.1' } },
  before: {
    'T0: pve2 power cut, QDevice present': async (replay) => {
      replay.lab.kill('pve2');
      await replay.pass(41);
    },
  },
  skip: [],
};
