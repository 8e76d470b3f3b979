/** The home of a story: its world, its inventory with automatic failover, and its scheduled runs. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { MINUTE_MS } from '../../lib/util/units.ts';
import { Home, ONE_POLL } from '../faults/random/default-setup/home.ts';
import { withBlocks } from '../support/harness/inventory.ts';
import type { Stage } from '../support/harness/stage.ts';
import { WorldFile } from '../support/harness/world.ts';
import { MIB_PER_GB, MIB_PER_S, type Story } from './story.ts';

export type Layout = Pick<Story, 'setup' | 'nodes' | 'isVm' | 'gigabytes' | 'room'>;

const NET = 'name=eth0,bridge=vmbr0,gw=10.0.0.1,hwaddr=BC:24:11:00:00:65,ip=10.0.0.101/24,type=veth';

function worldOf({ setup, nodes, isVm, gigabytes, room }: Layout): WorldFile {
  const usedMiB = gigabytes * MIB_PER_GB;
  const web = {
    vmid: 101,
    name: 'web',
    node: 'pve1',
    storage: 'local-lvm',
    serves: ['http 10.0.0.101:80'],
    diskMiB: gigabytes * 1200,
    usedMiB,
    ...(isVm ? { agent: true } : { config: { net0: NET } }),
  };
  const nas = { id: 'nas', type: 'nfs', server: '10.0.0.9', content: ['backup'], shared: true, sizeMiB: 4e6 };
  const storage = setup === 'init without NAS' ? 'local' : 'nas';
  const poolMiB = Math.round((room + 0.5) * usedMiB * 1.05 + 3072);
  return WorldFile.parse({
    nodes: ['pve1', 'pve2', 'pve3'].slice(0, nodes),
    onNodes: setup.startsWith('init'),
    rootLogin: setup.startsWith('init'),
    scheduler: 'quiet',
    throughputMiB: MIB_PER_S,
    outside: ['10.0.0.1:0', '10.0.0.9:0', '10.0.0.9:2049'],
    storages: [
      { id: 'local', content: ['iso', 'backup'], sizeMiB: 900_000 },
      { id: 'local-lvm', type: 'lvmthin', content: ['rootdir', 'images'], sizeMiB: poolMiB },
      ...(storage === 'nas' ? [nas] : []),
    ],
    containers: isVm ? [] : [web],
    vms: isVm ? [web] : [],
    jobs: [{ id: 'nightly', storage, prune: { 'keep-last': 3 } }],
    backups: [{ vmid: 101, storage, age: '15h' }],
  });
}

function inventoryOf({ setup }: Layout, nodes: readonly string[]): string {
  return withBlocks(`cluster: home
api: $${nodes.length === 2 ? 'two' : 'three'}-nodes
notify: { to: [ntfy: { url: env:NTFY_URL }] }
${setup === 'plugs' ? `nodes:\n${nodes.map((node) => `  ${node}: $plug`).join('\n')}` : ''}
defaults:
  interval: 10s
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local-lvm }
guests:
  web: { vmid: 101, nodes: [${[...nodes.slice(1), 'pve1'].join(', ')}], checks: ['http://10.0.0.101/'] }
`);
}

export class TimedHome {
  readonly home: Home;
  readonly stage: Stage;
  /** No run starts before then. */
  noRunsUntil = 0;
  /** When the owner's last command ended. */
  typedAt = 0;
  readonly #layout: Layout;
  #polledMinute = 0;

  constructor(layout: Layout) {
    const { setup, nodes } = layout;
    const topologies = setup.startsWith('init')
      ? (['on-two', 'on-three'] as const)
      : (['two-nodes', 'three-nodes'] as const);
    this.#layout = layout;
    this.home = new Home(
      {
        topology: topologies[nodes === 2 ? 0 : 1],
        alerts: 'buttons',
        job: 'all guests',
        isLarge: false,
        hasNoNas: setup === 'init without NAS',
      },
      worldOf(layout),
      ['web'],
    );
    this.stage = this.home.stage;
    this.home.service = ONE_POLL;
  }

  async setUp(): Promise<void> {
    const { home, stage } = this;
    if (!this.#layout.setup.startsWith('init')) return stage.inventory(inventoryOf(this.#layout, home.nodes));
    await home.init();
    const file = join(stage.folder, 'inventory', 'home.yaml');
    const inventory = parseDocument(readFileSync(file, 'utf8'));
    inventory.setIn(['defaults', 'failover', 'auto'], true);
    writeFileSync(file, String(inventory));
  }

  get now(): number {
    return this.stage.clock.now();
  }

  get isUp(): boolean {
    return this.home.down.length === 0;
  }

  /** Whether a command runs, or a node backs up or restores. */
  get isBusy(): boolean {
    return this.stage.lab.busyNodes.length > 0 || this.stage.machines.alive.size > 0;
  }

  /** Runs cost most of the CPU time, so they are rarer while the cluster does not change. */
  get #minutesBetweenRuns(): number {
    const { lab } = this.stage;
    const changedAt = Math.max(lab.events.at(-1)?.at ?? 0, this.typedAt, this.noRunsUntil);
    const quietMinutes = (this.now - changedAt) / MINUTE_MS;
    if (this.isUp && this.#polledMinute > 0) return quietMinutes > 9 ? 60 : 3;
    if (lab.busyNodes.length > 0) return 5;
    return quietMinutes > 10 ? 3 : 1;
  }

  /** Starts the runs that are due, and lets the time pass until the next full minute, or until `limit`. */
  async tick(limit = Infinity): Promise<void> {
    const { stage, now } = this;
    const minute = Math.floor(now / MINUTE_MS);
    const isNewMinute = now % MINUTE_MS === 0 && minute !== this.#polledMinute;
    if (isNewMinute && now >= this.noRunsUntil && minute % this.#minutesBetweenRuns === 0) {
      this.#polledMinute = minute;
      for (const host of this.home.hosts) {
        stage.who = host;
        stage.background(['check-and-failover', host === 'a' ? '--quiet' : '--detach']);
        await stage.clock.advance(0);
      }
    }
    await stage.clock.advanceTo(Math.min(limit, (minute + 1) * MINUTE_MS));
  }

  async until(at: number): Promise<void> {
    while (this.now < at) await this.tick(at);
  }

  /** Carries out a step of a scenario after that many minutes. */
  later(minutes: number, step: string): void {
    this.stage.later(minutes * MINUTE_MS, () => this.home.step(step));
  }

  killRuns(): void {
    for (const runner of this.stage.machines.alive.values()) runner.die();
    this.stage.machines.alive.clear();
  }
}
