/**
 * A lab on the virtual clock with the speeds of real clusters (docs/dev/proxmox.md), so that every wait counts in full and a busy
 * machine changes nothing. ProxWarden's own CPU time is not included: failover.ts measures it in real time.
 */

import { randomBytes } from 'node:crypto';
import { needNotFire } from '../support/harness/armed.ts';
import { plain } from '../support/harness/programs.ts';
import { Stage } from '../support/harness/stage.ts';
import { PLUGS } from '../support/harness/staged-lab.ts';
import { WorldFile } from '../support/harness/world.ts';

/** The speed of backup and restore with zstd: 89 MB/s. */
const THROUGHPUT_MIB = 85;
/** Added to the lab's 1.5 s, since the slowest measured container responded 4.7 s after the start request. */
const SLOWER_START_MS = 3_200;
/** How long a smart plug takes for each response. */
const PLUG_MS = 500;

const NODES = ['pve1', 'pve2', 'pve3'];
const FREQUENT_JOB = {
  id: 'frequent',
  schedule: '*/5',
  vmids: [101],
  prune: { 'keep-last': 12, 'keep-hourly': 24 },
  options: { 'pbs-change-detection-mode': 'metadata' },
};
const NIGHTLY_JOB = { id: 'nightly', schedule: '02:00', vmids: [101], prune: { 'keep-last': 7 } };

export interface Setup {
  readonly sizeMiB: number;
  /** The `standby` of the guest's entry. Default: off. */
  readonly standby?: string;
  /** A job backs the guest up to a backup server every five minutes. Default: one backup, four hours old. */
  readonly isFrequent?: boolean;
  /** A job backs the guest up at 02:00 UTC. */
  readonly isNightly?: boolean;
  /** As `init` sets it up: no plugs, and an operator confirms each failover. */
  readonly isManual?: boolean;
  /** The number of containers on pve1. Default: 1. */
  readonly guests?: number;
  /** The number of containers on the other nodes. Default: 0. */
  readonly others?: number;
  /** The data of each container. They all move to pve2, as in a cluster of two. */
  readonly usedMiB?: readonly number[];
}

function guestsOf({
  guests = 1,
  others = 0,
}: Setup): { name: string; vmid: number; node: string; host: string }[] {
  return Array.from({ length: guests + others }, (_, n) => ({
    name: n === 0 ? 'web' : `web-${n + 1}`,
    vmid: 101 + n,
    node: n < guests ? 'pve1' : `pve${2 + (n % 2)}`,
    host: `10.0.${Math.floor(n / 100)}.${101 + (n % 100)}`,
  }));
}

/** A stage with `web` (CT 101 on pve1), `web-2` and so on, and their backups. The caller closes it. */
export function genuineStage(setup: Setup): Stage {
  const { sizeMiB, usedMiB, isFrequent = false } = setup;
  const guests = guestsOf(setup);
  const storage = { sizeMiB: 10 * guests.length * sizeMiB };
  const world = WorldFile.parse({
    nodes: NODES.map((name) => ({ name, memoryMiB: 8192 * guests.length })),
    storages: [
      { id: 'local', type: isFrequent ? 'lvmthin' : 'dir', content: ['rootdir', 'images'], ...storage },
      {
        id: 'nas',
        type: isFrequent ? 'pbs' : 'dir',
        content: ['backup'],
        shared: true,
        sizeMiB: 100 * storage.sizeMiB,
      },
    ],
    containers: guests.map(({ host, ...guest }, n) => ({
      ...guest,
      diskMiB: sizeMiB,
      ...(isFrequent ? { usedMiB: sizeMiB, diskMiB: 2 * sizeMiB } : {}),
      ...(usedMiB === undefined ? {} : { usedMiB: usedMiB[n] }),
      serves: [`http ${host}:80`],
    })),
    backups: guests.map(({ vmid }) => ({ vmid, age: isFrequent ? '5m' : '4h' })),
    ...(isFrequent ? { jobs: [FREQUENT_JOB], scheduler: 'quiet' } : {}),
    ...(setup.isNightly === true ? { jobs: [NIGHTLY_JOB], scheduler: 'quiet' } : {}),
    throughputMiB: THROUGHPUT_MIB,
    drills: true,
  });
  const stage = new Stage(world, {
    inventory: inventoryOf(setup),
    hex: (bytes) => randomBytes(bytes).toString('hex'),
  });
  stage.program = plain;
  const { clock, lab, labs } = stage;
  labs.traps.push({
    pattern: /^POST .*\/status\/start/,
    times: null,
    when: 'before',
    spring: () => SLOWER_START_MS,
  });
  needNotFire(/status..start/, 'this delay is a property of the nodes, not a fault');
  const serve = lab.serve.bind(lab);
  lab.serve = async (to, ...request) => {
    if (to === PLUGS) await clock.sleep(PLUG_MS);
    return serve(to, ...request);
  };
  return stage;
}

function plugOf(node: string): string {
  const relay = `http://10.0.0.8/plug/${node}/relay`;
  return `http: { off: { url: '${relay}?turn=off' }, status: { url: '${relay}', field: ison, off: false } }`;
}

const MAIL = "{ server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }";

const NTFY = '{ url: env:NTFY_URL, confirm: true }';

export function inventoryOf(setup: Setup): string {
  const { standby = 'off', isManual = false } = setup;
  const entries = guestsOf(setup).map(
    ({ name, vmid, node, host }) => `  ${name}:
    vmid: ${vmid}
    nodes: [${NODES.filter((other) => other !== node).join(', ')}]
    checks: [http: 'http://${host}/']
    standby: ${standby}`,
  );
  return `
cluster: home
api:
  endpoints: [${NODES.map((_, n) => `'https://10.0.0.${11 + n}:8006'`).join(', ')}]
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
${isManual ? `notify: { to: [{ email: ${MAIL} }, { ntfy: ${NTFY} }] }` : 'shell: { ssh: { user: root } }'}
nodes:
${NODES.map((node) => `  ${node}: { fence: [${isManual ? 'manual' : plugOf(node)}] }`).join('\n')}
defaults:
  interval: 10s
  backup: { storage: nas }
  failover: { auto: ${String(!isManual)}, restoreStorage: local, placement: ${setup.usedMiB === undefined ? 'spread' : 'order'} }
containers:
${entries.join('\n')}
`;
}
