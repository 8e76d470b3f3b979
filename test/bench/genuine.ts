/**
 * A lab on the virtual clock with the speeds of real clusters (docs/dev/proxmox.md), so that every wait counts in full and a busy
 * machine changes nothing. ProxWarden's own CPU time is not included: failover.ts measures it in real time.
 */
import { plain } from '../scenarios/harness/programs.ts';
import { Stage } from '../scenarios/harness/stage.ts';
import { PLUGS } from '../scenarios/harness/staged-lab.ts';
import { WorldFile } from '../scenarios/harness/world.ts';

/** The speed of backup and restore with zstd: 89 MB/s. */
const THROUGHPUT_MIB = 85;
/** Added to the lab's 1.5 s, since the slowest measured container responded 4.7 s after the start request. */
const SLOWER_START_MS = 3_200;
/** How long a smart plug takes for each response. */
const PLUG_MS = 500;

const NODES = ['pve1', 'pve2', 'pve3'];
const HOST = '10.0.0.101';

export interface Size {
  readonly sizeMiB: number;
  /** Whether pve3 keeps a standby. */
  readonly standby: boolean;
}

/** A stage with `web`, CT 101 on pve1, and its backup. The caller closes it. */
export function genuineStage({ sizeMiB, standby }: Size): Stage {
  const storage = { sizeMiB: 10 * sizeMiB };
  const world = WorldFile.parse({
    storages: [
      { id: 'local', content: ['rootdir', 'images'], ...storage },
      { id: 'nas', content: ['backup'], shared: true, ...storage },
    ],
    containers: [{ vmid: 101, name: 'web', node: 'pve1', diskMiB: sizeMiB, serves: [`http ${HOST}:80`] }],
    backups: [{ vmid: 101, age: '4h' }],
    throughputMiB: THROUGHPUT_MIB,
    drills: true,
  });
  const stage = new Stage(world, {
    inventory: standby ? `${INVENTORY}    standby: { node: pve3 }\n` : INVENTORY,
  });
  stage.program = plain;
  const { clock, lab, labs } = stage;
  labs.traps.push({
    pattern: /^POST .*\/status\/start/,
    times: null,
    when: 'before',
    spring: () => SLOWER_START_MS,
  });
  const serve = lab.serve.bind(lab);
  lab.serve = async (to, ...request) => {
    if (to === PLUGS) await clock.sleep(PLUG_MS);
    return serve(to, ...request);
  };
  return stage;
}

const plug = (node: string): string => `http://10.0.0.8/plug/${node}/relay`;

const INVENTORY = `
cluster: home
api:
  endpoints: [${NODES.map((_, n) => `'https://10.0.0.${11 + n}:8006'`).join(', ')}]
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
shell: { ssh: { user: root } }
nodes:
${NODES.map(
  (node) =>
    `  ${node}: { fence: [http: { off: { url: '${plug(node)}?turn=off' }, status: { url: '${plug(node)}', field: ison, off: false } }] }`,
).join('\n')}
defaults:
  interval: 10s
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local }
containers:
  web:
    vmid: 101
    nodes: [pve2, pve3]
    checks: [http: 'http://${HOST}/']
`;
