/** The built program and a lab, in real processes and in real time. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import * as z from 'zod';
import type { Operation } from '../../lib/model/operation.ts';
import { openOperations } from '../../lib/state/operations.ts';
import { openState } from '../../lib/state/store.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { trySyscall } from '../../lib/util/errors.ts';
import { tokenSecret } from '../secrets.ts';
import { freePort } from '../support/lab/sockets.ts';
import { PROXWARDEN, timed, type Timed, type TimedOptions } from './child.ts';
import { SERVICE_FLAGS } from './measure.ts';

export const TOKEN_ID = 'proxwarden@pve!bench';
/** The restore time of a tiny container on a real cluster. */
const RESTORE_MS = 1_400;
const WAIT_MAX_MS = 600_000;

const Ports = z.object({ api: z.record(z.string(), z.number()), plugs: z.number(), control: z.number() });
const Report = z.object({
  offline: z.boolean(),
  tasks: z.array(z.object({ from: z.number(), to: z.number() })),
  violations: z.array(z.unknown()).max(0),
});

interface ClusterSetup {
  /** The number of containers on pve1: `app-1`, `app-2` and so on. */
  readonly guests: number;
  /** Default: dns. */
  readonly check?: 'dns' | 'http';
  /** Default: off. */
  readonly standby?: string;
  /** The default grace period applies to a failed node. Default: none. */
  readonly hasGrace?: boolean;
  /** How much faster than normal the lab runs. Default: 1. */
  readonly speed?: number;
  /** The state directory. Default: beside the inventory. */
  readonly state?: string;
}

export class Cluster {
  readonly inventory: string;
  readonly ports: z.infer<typeof Ports>;
  /** The port of all services, each at its own loopback address. */
  readonly service: number;
  readonly #state: string;

  constructor(folder: string, ports: Cluster['ports'], service: number, state = join(folder, 'state')) {
    this.inventory = join(folder, 'inventory');
    this.#state = state;
    this.ports = ports;
    this.service = service;
  }

  run(command: string, options?: TimedOptions): Promise<Timed> {
    return timed(
      [...PROXWARDEN, ...command.split(' '), '--inventory', this.inventory, '--state', this.#state],
      options,
    );
  }

  /** One minute of the installed service during an outage. */
  runService(): Promise<Timed> {
    return this.run(`check-and-failover ${SERVICE_FLAGS}`, { codes: [0, 3] });
  }

  /** Resolves when the cluster reports the node offline. */
  async cutPower(node = 'pve1'): Promise<void> {
    await this.#control(`kill/${node}`);
    await until(`${node} is offline`, async () => (await this.#control('report')).offline);
  }

  /** Stops `app-1` as its owner would. */
  async stopGuest(): Promise<void> {
    await this.#control('stop');
  }

  /** When the failures of `app-1` began to count as those of its node. */
  silentSince(): number {
    const { streak } = openState(this.#state, { clock: systemClock }).read().containers['app-1'] ?? {};
    if (streak?.kind !== 'silent') throw new Error('the node of app-1 is not known to have failed');
    return streak.since;
  }

  /** The time spans of Proxmox VE's tasks for `app-1`. */
  async tasks(): Promise<z.infer<typeof Report>['tasks']> {
    return (await this.#control('report')).tasks;
  }

  /** Waits for the background processes. Throws if an invariant of the lab was violated. */
  async endedFailovers(): Promise<Operation[]> {
    await until('all processes have ended', () => this.processes().length === 0);
    await this.#control('report');
    const { operations } = openOperations(this.#state, { clock: systemClock }).list();
    return operations.filter(({ kind }) => kind === 'failover');
  }

  /** The pids of the commands that use this cluster's state. */
  processes(): number[] {
    return readdirSync('/proc')
      .map(Number)
      .filter((pid) => {
        if (Number.isNaN(pid)) return false;
        const words = trySyscall(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8'))?.split('\0') ?? [];
        return words[0] === process.execPath && words.includes(this.#state);
      });
  }

  async #control(what: string): Promise<z.infer<typeof Report>> {
    return Report.parse(await (await fetch(`http://127.0.0.1:${this.ports.control}/${what}`)).json());
  }
}

/** Runs `work` with a new cluster, and leaves no process or file behind. */
export async function withCluster<T>(
  setup: ClusterSetup,
  work: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const { guests, check: kind = 'dns', speed = 1 } = setup;
  const port = await freePort();
  const hosts = Array.from({ length: guests }, (_, n) => `127.0.0.${n + 1}`);
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-bench-'));
  const inventory = join(folder, 'inventory');
  mkdirSync(inventory, { mode: 0o700 });
  const input = {
    folder: inventory,
    restoreMs: RESTORE_MS,
    speed,
    services: hosts.map((host) => ({ kind, host, port })),
  };
  const script = join(dirname(fileURLToPath(import.meta.url)), 'lab-process.js');
  // The lab exits when its standard input closes, so it also exits if this process is killed.
  const lab = spawn(process.execPath, [script, JSON.stringify(input)], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let cluster: Cluster | undefined;
  try {
    const ready = await new Promise<string>((resolve, reject) => {
      lab.once('exit', (code) => reject(new Error(`the lab exited with ${code ?? 'a signal'}`)));
      createInterface(lab.stdout).once('line', resolve);
    });
    cluster = new Cluster(folder, Ports.parse(JSON.parse(ready)), port, setup.state);
    writeFileSync(join(inventory, 'token'), `${TOKEN_ID}=${tokenSecret()}\n`, { mode: 0o600 });
    writeFileSync(join(inventory, 'home.yaml'), inventoryOf(setup, cluster, hosts));
    return await work(cluster);
  } finally {
    for (const pid of cluster?.processes() ?? []) trySyscall(() => process.kill(pid, 'SIGKILL'));
    lab.kill();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Without `hasGrace`, the first failed check starts the failover: outage.ts measures the time until then. */
function inventoryOf(
  { check, standby = 'off', hasGrace = false }: ClusterSetup,
  { ports, service }: Cluster,
  hosts: readonly string[],
): string {
  const nodes = Object.keys(ports.api).map((node) => {
    const relay = `http://127.0.0.1:${ports.plugs}/plug/${node}/relay`;
    return `  ${node}: { fence: [http: { off: { url: '${relay}?turn=off' }, status: { url: '${relay}', field: ison, off: false } }] }`;
  });
  const endpoints = Object.values(ports.api).map((port) => `'https://127.0.0.1:${port}'`);
  const guests = hosts.map(
    (host, n) => `  app-${n + 1}:
    vmid: ${101 + n}
    nodes: [pve2, pve3]
    standby: ${standby}
    checks: [${check === 'http' ? `http: 'http://${host}:${service}/'` : `dns: { server: '${host}:${service}', name: example.org }`}]`,
  );
  return `cluster: home
api:
  endpoints: [${endpoints.join(', ')}]
  token: file:token
  tls: { ca: ca.pem }
canaries: [tcp:127.0.0.1:${ports.plugs}]
nodes:
${nodes.join('\n')}
defaults:
  interval: 10s
${hasGrace ? '' : '  failureThreshold: 1\n  serviceGrace: 0s\n  nodeGrace: 0s'}
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local }
containers:
${guests.join('\n')}
`;
}

async function until(what: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = Date.now() + WAIT_MAX_MS;
  while (!(await isMet())) {
    assert.ok(Date.now() < deadline, `timed out waiting until ${what}`);
    await systemClock.sleep(250);
  }
}
