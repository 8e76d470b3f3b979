/** The home of a story: its world, its inventory with automatic failover or restarts, and its scheduled runs. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments, parseDocument } from 'yaml';
import type { RunningCopy } from '../../lib/lab/types.ts';
import { isDrillVmid } from '../../lib/model/copies/drill.ts';
import { MINUTE_MS } from '../../lib/util/units.ts';
import { Home, ONE_POLL } from '../faults/random/default-setup/home.ts';
import { ADDRESSES } from '../faults/random/default-setup/setups.ts';
import { withBlocks } from '../support/harness/inventory.ts';
import type { Stage } from '../support/harness/stage.ts';
import { WorldFile } from '../support/harness/world.ts';
import { MIB_PER_GB, MIB_PER_S, type Story } from './story.ts';
import type { Change } from './transcript.ts';

export type Layout = Pick<Story, 'setup' | 'nodes' | 'isVm' | 'gigabytes' | 'room'> &
  Partial<Pick<Story, 'stopSeconds' | 'guests' | 'consent'>> & {
    /** The speed of backups and restores. */
    readonly mibPerSecond?: number;
    /** Further lines of the guest's config. */
    readonly config?: Readonly<Record<string, string>>;
  };

const NET = 'name=eth0,bridge=vmbr0,gw=10.0.0.1,hwaddr=BC:24:11:00:00:65,ip=10.0.0.101/16,type=veth';

/** The guests beside `web`. Their services never fail, but their node may. */
const NEIGHBORS = [
  { name: 'wiki', vmid: 102 },
  { name: 'shop', vmid: 103 },
] as const;
const NEIGHBOR_MIB = 2 * MIB_PER_GB;

function neighborsOf({ guests }: Layout): readonly (typeof NEIGHBORS)[number][] {
  return guests === 3 ? NEIGHBORS : [];
}

function usesInit({ setup }: Pick<Layout, 'setup'>): boolean {
  return setup.startsWith('init') || setup === 'mutual';
}

function worldOf(layout: Layout): WorldFile {
  const { setup, nodes, isVm, gigabytes, room, stopSeconds = 0, config = {} } = layout;
  const usedMiB = gigabytes * MIB_PER_GB;
  const web = {
    vmid: 101,
    name: 'web',
    node: 'pve1',
    storage: 'local-lvm',
    serves: ['http 10.0.0.101:80'],
    diskMiB: gigabytes * 1200,
    usedMiB,
    ...(stopSeconds === 0 ? {} : { shutdownSeconds: stopSeconds }),
    ...(isVm ? { agent: true, config } : { config: { net0: NET, ...config } }),
  };
  const neighbors = neighborsOf(layout).map(({ name, vmid }) => ({
    vmid,
    name,
    node: 'pve1',
    storage: 'local-lvm',
    serves: [`http 10.0.0.${vmid}:80`],
    diskMiB: 2400,
    usedMiB: NEIGHBOR_MIB,
    config: { net0: NET.replace(':65,', `:${vmid.toString(16)},`).replace('.101/', `.${vmid}/`) },
  }));
  const nas = { id: 'nas', type: 'nfs', server: '10.0.0.9', content: ['backup'], shared: true, sizeMiB: 4e6 };
  const storage = setup === 'init without NAS' ? 'local' : setup === 'mutual' ? 'pbs-pve2' : 'nas';
  const servers = Object.entries(ADDRESSES).map(([node, server]) => {
    const id = `pbs-${node}`;
    return { ...nas, id, type: 'pbs', server, export: id };
  });
  const poolMiB = Math.round((room + 0.5) * (usedMiB + neighbors.length * NEIGHBOR_MIB) * 1.05 + 3072);
  const common = {
    rootLogin: usesInit({ setup }),
    drills: setup === 'standby',
    scheduler: 'quiet',
    throughputMiB: layout.mibPerSecond ?? MIB_PER_S,
    storages: [
      { id: 'local', content: ['iso', 'backup'], sizeMiB: 900_000 },
      { id: 'local-lvm', type: 'lvmthin', content: ['rootdir', 'images'], sizeMiB: poolMiB },
      ...(storage === 'nas' ? [nas] : setup === 'mutual' ? servers : []),
    ],
  };
  const second = { ...common, cluster: null, nodes: ['pve2'], containers: [] };
  return WorldFile.parse({
    ...common,
    nodes: ['pve1', 'pve2', 'pve3'].slice(0, nodes),
    ...(setup === 'mutual' ? { cluster: null, nodes: ['pve1'], others: { second } } : {}),
    onNodes: usesInit({ setup }),
    outside: ['10.0.0.1:0', '10.0.0.9:0', '10.0.0.9:2049'],
    containers: isVm ? neighbors : [web, ...neighbors],
    vms: isVm ? [web] : [],
    jobs: [{ id: 'nightly', storage, prune: { 'keep-last': 3 } }],
    backups: [web, ...neighbors].map(({ vmid }) => ({ vmid, storage, age: '15h' })),
  });
}

function inventoryOf(layout: Layout, nodes: readonly string[]): string {
  const { setup, consent = 'auto' } = layout;
  const targets = `[${[...nodes.slice(1), 'pve1'].join(', ')}]`;
  const neighbors = neighborsOf(layout).map(
    ({ name, vmid }) =>
      `  ${name}: { vmid: ${vmid}, nodes: ${targets}, checks: ['http://10.0.0.${vmid}/'] }\n`,
  );
  return withBlocks(`cluster: home
api: $${nodes.length === 2 ? 'two' : 'three'}-nodes
notify: { to: [ntfy: { url: env:NTFY_URL }] }
${setup === 'plugs' ? `nodes:\n${nodes.map((node) => `  ${node}: $plug`).join('\n')}` : ''}
defaults:
  interval: 10s
  backup: { storage: nas }
  failover: { ${consent}: true, restoreStorage: local-lvm }
guests:
  web:
    vmid: 101
    nodes: ${targets}
    checks: ['http://10.0.0.101/']
    ${setup === 'standby' ? 'standby: { node: pve2 }' : ''}
${neighbors.join('')}`);
}

export class TimedHome {
  readonly home: Home;
  readonly stage: Stage;
  /** No run starts before then. */
  noRunsUntil = 0;
  /** When the owner's last command ended. */
  typedAt = 0;
  onTick = (): void => undefined;
  /** Called for the changes that the lab does not show. `at`: by default, now. */
  onChange: (kind: Change['kind'], at?: number) => void = () => undefined;
  readonly #layout: Layout;
  #polledMinute = 0;

  constructor(layout: Layout) {
    const { setup, nodes } = layout;
    const topologies = usesInit(layout)
      ? (['on-two', 'on-three'] as const)
      : (['two-nodes', 'three-nodes'] as const);
    this.#layout = layout;
    this.home = new Home(
      {
        topology: setup === 'mutual' ? setup : topologies[nodes === 2 ? 0 : 1],
        alerts: 'buttons',
        job: 'all guests',
        isLarge: false,
        hasNoNas: setup === 'init without NAS',
      },
      worldOf(layout),
      ['web', ...neighborsOf(layout).map(({ name }) => name)],
    );
    this.stage = this.home.stage;
    this.home.service = ONE_POLL;
  }

  async setUp(): Promise<void> {
    const { home, stage } = this;
    if (!usesInit(this.#layout)) return stage.inventory(inventoryOf(this.#layout, home.nodes));
    await home.init();
    const dir = join(stage.folder, 'inventory');
    for (const name of readdirSync(dir).filter((each) => each.endsWith('.yaml'))) {
      const documents = parseAllDocuments(readFileSync(join(dir, name), 'utf8'));
      for (const each of documents.filter((one) => one.has('cluster')))
        each.setIn(['defaults', 'failover', this.#layout.consent ?? 'auto'], true);
      writeFileSync(join(dir, name), documents.join(''));
    }
  }

  /** The copy that runs, whether or not it serves. A standby that has taken over has the vmid of a test copy. */
  get running(): RunningCopy | undefined {
    const { labs, rules } = this.stage;
    // A look at all guests is slow, and only needed for such a vmid.
    const copies = labs.running().filter(({ hostname }) => hostname === 'web');
    return copies.some(({ vmid }) => isDrillVmid(vmid)) ? rules.inService('web')[0] : copies[0];
  }

  /** Without `node`, the service fails on all nodes. */
  breakService(node?: string): void {
    const { labs } = this.stage;
    for (const lab of node === undefined ? labs.all : [labs.of(node)]) lab.breakService('web', node);
  }

  allowManualFence(node: string): void {
    const file = join(this.stage.folder, 'inventory', 'home.yaml');
    const inventory = parseDocument(readFileSync(file, 'utf8'));
    inventory.addIn(['nodes', node, 'fence'], 'manual');
    writeFileSync(file, String(inventory));
    this.stage.note('then', `the owner adds manual to the fence of ${node}`);
  }

  fixService(): void {
    for (const lab of this.stage.labs.all) lab.mendService('web');
  }

  get now(): number {
    return this.stage.clock.now();
  }

  get isUp(): boolean {
    return this.running?.services.every(({ up }) => up) === true;
  }

  /** The guests that do not serve. */
  get down(): string[] {
    const { names, silence } = this.home;
    return names.filter((name) => (name === 'web' ? !this.isUp : silence.serving(name) === undefined));
  }

  get areAllUp(): boolean {
    return this.down.length === 0;
  }

  /** Whether a node backs up or restores. */
  get isCopying(): boolean {
    return this.stage.labs.all.some(({ busyNodes }) => busyNodes.length > 0);
  }

  get isBusy(): boolean {
    return this.isCopying || this.stage.machines.alive.size > 0;
  }

  /** Runs cost most of the CPU time, so they are rarer while the cluster does not change. */
  get #minutesBetweenRuns(): number {
    const changes = this.stage.labs.all.map(({ events }) => events.at(-1)?.at ?? 0);
    const changedAt = Math.max(...changes, this.typedAt, this.noRunsUntil);
    const quietMinutes = (this.now - changedAt) / MINUTE_MS;
    if (this.areAllUp && this.#polledMinute > 0) return quietMinutes > 9 ? 60 : 3;
    if (this.isCopying) return 5;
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
    this.onTick();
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
