/** A cluster with real sockets and in its own process. HTTP requests control it. */

import { randomBytes } from 'node:crypto';
import { createServer } from 'node:http';
import * as z from 'zod';
import { Lab } from '../../lib/lab/lab.ts';
import { labCertificate } from '../../lib/lab/sockets/certificate.ts';
import { startPlugs } from '../../lib/lab/sockets/plugs.ts';
import { startLabServer } from '../../lib/lab/sockets/server.ts';
import { startServices } from '../../lib/lab/sockets/services.ts';
import type { WorldSpec } from '../../lib/lab/spec.ts';
import type { LabRequest, LabResponse } from '../../lib/lab/types.ts';
import { DRILL_POOL } from '../../lib/model/cluster/roles.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { tokenSecret } from '../secrets.ts';
import { TOKEN_ID } from './cluster.ts';

const Input = z.object({
  /** The directory to which the lab writes ca.pem. */
  folder: z.string(),
  /** How long one restore takes. */
  restoreMs: z.number(),
  /** How much faster than normal everything in the lab runs. */
  speed: z.number(),
  /** The services of the containers, which are all on pve1. */
  services: z.array(z.object({ kind: z.enum(['dns', 'http']), host: z.string(), port: z.number() })),
});

const NODES = ['pve1', 'pve2', 'pve3'];
const THROUGHPUT_MIB = 100;
/** The time that the lab adds to a restore besides copying the data. */
const RESTORE_BASE_MS = 300;

/** A lab that records each request and its time. */
class Heard extends Lab {
  readonly asked: { readonly at: number; readonly method: string; readonly path: string }[] = [];

  override async handle(node: string, request: LabRequest): Promise<LabResponse> {
    this.asked.push({ at: systemClock.now(), method: request.method, path: request.path });
    return super.handle(node, request);
  }

  /** The time spans of Proxmox VE's tasks until the copy runs, each from its request to its final event. */
  tasks(): { readonly from: number; readonly to: number }[] {
    const ends = [
      [/\/101\/status\/shutdown$/, /CT 101 .*shut down by /],
      [/\/nodes\/pve1\/vzdump$/, /CT 101 .*backed up to /],
      [/^\/api2\/json\/nodes\/pve2\/lxc$/, / restored from /],
      [/\/1000101\/status\/start$/, /CT 1000101 .*started by /],
    ] as const;
    return ends.flatMap(([path, text]) => {
      const from = this.asked.find((one) => one.method === 'POST' && path.test(one.path))?.at;
      const to = this.events.find(
        (event) => from !== undefined && event.at >= from && text.test(event.text),
      )?.at;
      return from === undefined || to === undefined ? [] : [{ from, to }];
    });
  }
}

function worldOf({ restoreMs, services }: z.infer<typeof Input>): WorldSpec {
  return {
    cluster: 'home',
    nodes: NODES.map((name, n) => ({ name, ip: `192.0.2.${n + 1}`, memoryMiB: 65_536 })),
    storages: [
      { id: 'local', path: '/var/lib/vz', content: ['rootdir', 'images'] },
      { id: 'nas', path: '/mnt/pve/nas', content: ['backup'], shared: true },
    ],
    containers: services.map((service, n) => ({
      vmid: 101 + n,
      node: 'pve1',
      hostname: `app-${n + 1}`,
      onboot: true,
      running: true,
      memoryMiB: 512,
      diskMiB: Math.round(((restoreMs - RESTORE_BASE_MS) / 1000) * THROUGHPUT_MIB),
      storage: 'local',
      mac: `BC:24:11:00:00:${String(n + 1).padStart(2, '0')}`,
      ip: `192.0.2.${101 + n}/24`,
      services: [service],
    })),
    backups: services.map((_, n) => ({ vmid: 101 + n, storage: 'nas', ageSeconds: 3600 })),
    jobs: [{ id: 'nightly', storage: 'nas', schedule: '21:00' }],
    pools: [DRILL_POOL],
    tokens: [{ id: TOKEN_ID, secret: tokenSecret(), privileges: { '/': ['*'] } }],
    throughputMiB: THROUGHPUT_MIB,
  };
}

const input = Input.parse(JSON.parse(process.argv[2] ?? ''));
const { folder, speed } = input;
const tls = await labCertificate(folder, systemClock.now());
const lab = new Heard({
  clock: systemClock,
  world: worldOf(input),
  speed,
  randomHex: (bytes) => randomBytes(bytes).toString('hex'),
});
const nodes = NODES.map((name) => ({ name, port: 0 }));
const { ports: api } = await startLabServer({ lab, nodes, tls });
const plugs = await startPlugs({ lab, nodes: NODES, port: 0 });
await startServices({ lab });
const control = createServer((request, response) => {
  const [, what, node = ''] = request.url?.split('/') ?? [];
  if (what === 'kill') lab.kill(node);
  if (what === 'stop') void lab.stopByHand(101);
  const offline = lab.events.some(({ text }) => text.endsWith(': offline for the others'));
  response.end(
    JSON.stringify({
      offline,
      tasks: lab.tasks(),
      violations: lab.violations,
    }),
  );
});
control.listen(0, '127.0.0.1', () => {
  const address = control.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  console.log(JSON.stringify({ api, plugs: plugs.port, control: port }));
});
process.stdin.resume().once('end', () => process.exit());
