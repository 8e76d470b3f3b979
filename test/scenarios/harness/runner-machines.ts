/** The machines of a scenario's runners: which runs are alive on them, and the state directories on their disks. */
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import type { State } from '../../../lib/model/state/state.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { openState } from '../../../lib/state/store.ts';
import { CLUSTER_MOUNT, ClusterFs, mountLine, type Machine } from './cluster-fs.ts';
import { Runner, runners, type Disk } from './runner.ts';
import type { StagedLab } from './staged-lab.ts';
import type { WorldFile } from './world.ts';

/** The directory in which runners on nodes keep their state. */
export const ON_CLUSTER = '/etc/pve/proxwarden';

export class RunnerMachines {
  /** The disk for the state of the runners. */
  readonly disk: Disk = { full: null };
  /** The nodes' /etc/pve; null: no runner is on a node. */
  readonly clusterFs: ClusterFs | null;
  readonly alive = new Map<number, Runner>();
  readonly #folder: string;
  readonly #clock: VirtualClock;
  readonly #lab: StagedLab;
  readonly #realOwners: boolean;
  #pids = 100;

  constructor(
    { stateFs, onNodes }: WorldFile,
    around: { folder: string; clock: VirtualClock; lab: StagedLab; realOwners: boolean },
  ) {
    this.#folder = around.folder;
    this.#clock = around.clock;
    this.#lab = around.lab;
    this.#realOwners = around.realOwners;
    writeFileSync(
      this.#mounts,
      [mountLine('/', 'ext4'), mountLine(around.folder, stateFs), onNodes ? CLUSTER_MOUNT : ''].join(''),
    );
    this.clusterFs = onNodes ? new ClusterFs(around.folder, around.lab) : null;
    this.#lab.onChange(() => this.#follow());
  }

  /** Applies changes of the nodes to the runners on them. */
  #follow(): void {
    const { clusterFs } = this;
    if (clusterFs === null) return;
    // The runner that caused the change may be dead by now.
    runners.exit(() => clusterFs.settle());
    const off = new Set(
      this.#lab.status().nodes.flatMap(({ name, power }) => (power === 'off' ? [name] : [])),
    );
    for (const runner of this.alive.values()) if (off.has(runner.machine?.node ?? '')) runner.die();
  }

  /** Suspends the runners on a node, as if they or their machine were suspended. */
  suspend(node: string, ms: number): void {
    for (const runner of this.alive.values()) if (runner.name === node) runner.block(this.#clock.now() + ms);
  }

  get #mounts(): string {
    return join(this.#folder, 'mounts');
  }

  #machineOf(who: string): Machine | null {
    const { clusterFs } = this;
    return clusterFs !== null && this.#lab.hasNode(who) ? { node: who, fs: clusterFs } : null;
  }

  /** A new run of a command line. */
  runner(
    name: string,
    more: Pick<ConstructorParameters<typeof Runner>[0], 'command' | 'writesLeft' | 'callsLeft' | 'fate'>,
  ): Runner {
    return new Runner({
      name,
      pid: this.#realOwners ? process.pid : (this.#pids += 1),
      clock: this.#clock,
      machine: this.#machineOf(name),
      disk: this.disk,
      mounts: this.#mounts,
      ...more,
    });
  }

  /** The real path of a runner's state directory. */
  stateOf(who: string): string {
    const machine = this.#machineOf(who);
    return machine?.fs.real(machine.node, ON_CLUSTER) ?? join(this.#folder, `state-${who}`);
  }

  /** Does something like a program on the runner's machine. */
  #as<T>(who: string, work: (state: string) => T): T {
    const machine = this.#machineOf(who);
    return machine === null
      ? work(this.stateOf(who))
      : runners.run(this.runner(who, { command: '' }), () => work(ON_CLUSTER));
  }

  state(who: string): State {
    return this.#as(who, (dir) => openState(dir, { clock: this.#clock }).read());
  }

  /** The states of this runner and of all others that have one. */
  states(who: string): State[] {
    const others = readdirSync(this.#folder).flatMap((name) => /^state-(.+)$/.exec(name)?.slice(1) ?? []);
    return [...new Set([who, ...others])].map((one) => this.state(one));
  }

  lastOperation(who: string): string | null {
    return this.#as(who, (dir) => {
      const all = (['operations', 'standbys'] as const).flatMap(
        (folder) => openOperations(dir, { clock: this.#clock, folder }).list().operations,
      );
      return all.toSorted((a, b) => a.createdAt - b.createdAt).at(-1)?.id ?? null;
    });
  }

  wipe(who: string): void {
    rmSync(this.stateOf(who), { recursive: true, force: true });
  }

  /** Copies the state, like an admin's nightly backup. */
  keepState(who: string): void {
    cpSync(this.stateOf(who), join(this.#folder, 'kept'), { recursive: true, verbatimSymlinks: true });
  }

  putStateBack(who: string): void {
    this.wipe(who);
    cpSync(join(this.#folder, 'kept'), this.stateOf(who), { recursive: true, verbatimSymlinks: true });
  }
}
