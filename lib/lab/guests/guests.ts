import { addTo } from '../../util/lists.ts';
import { ApiError } from '../api/http.ts';
import type { ServiceSpec } from '../spec.ts';
import type { Disk } from '../storage/storage.ts';
import { recordWrites } from '../storage/writes.ts';
import { TaskFailure } from '../tasks.ts';
import type { RunningCopy } from '../types.ts';
import type { World } from '../world.ts';
import { changedConfig, formatConfig, parseConfig } from './config.ts';
import type { GuestConfig } from './config.ts';
import { type LabCopy, isPaused, linkOf, servicesOf, identityOf } from './copy.ts';
import { Identities } from './identities.ts';
import { configPath, KINDS, nameOf, type Kind } from './kind.ts';
import { Shutdowns } from './shutdowns.ts';
import { Starts } from './starts.ts';
import { bootDisk, volumeIn } from './vm/vm-disks.ts';

const FIRST_WRITE_MS = 1_000;

interface Beginning {
  /** Default: now. */
  readonly at?: number;
  readonly state?: LabCopy['state'];
  /** The guest resumes from hibernation instead of booting. */
  readonly resumed?: boolean;
}

/** The guests' configs, and the copies that run on each node. */
export class Guests {
  readonly #world: World;
  readonly #copies = new Map<string, LabCopy>();
  /** Each probe looks up an address. Undefined after a change. */
  #byAddress: Map<string, LabCopy[]> | undefined;
  /** By hostname: the node on which the guest's services fail; null: on every node. */
  readonly #broken = new Map<string, string | null>();
  readonly #detached = new Map<string, number>();
  /** Network namespaces of VMs, by node and vmid. They persist after the VM stops. */
  readonly namespaces = new Set<string>();
  readonly starts: Starts;
  readonly shutdowns: Shutdowns;
  readonly identities: Identities;

  constructor(world: World) {
    this.#world = world;
    this.starts = new Starts(world);
    this.shutdowns = new Shutdowns(world);
    this.identities = new Identities(world);
  }

  copies(): readonly LabCopy[] {
    return [...this.#copies.values()];
  }

  #store(copy: LabCopy): void {
    this.#copies.set(`${copy.node}/${copy.vmid}`, copy);
    this.#byAddress = undefined;
  }

  #remove({ node, vmid }: LabCopy): void {
    this.#copies.delete(`${node}/${vmid}`);
    this.#byAddress = undefined;
  }

  /** Changes what a disk contains, which may include the addresses of its services. */
  rewrite(disk: Disk, change: Partial<Disk['content']>): void {
    disk.content = { ...disk.content, ...change };
    this.#byAddress = undefined;
  }

  #servingAt(host: string): readonly LabCopy[] {
    if (this.#byAddress === undefined) {
      this.#byAddress = new Map();
      for (const copy of this.#copies.values())
        for (const address of new Set(servicesOf(copy).map((service) => service.host)))
          addTo(this.#byAddress, address, copy);
    }
    return this.#byAddress.get(host) ?? [];
  }

  copy(node: string, vmid: number): LabCopy | undefined {
    return this.#copies.get(`${node}/${vmid}`);
  }

  /** The kind of a guest. If it has no config, the kind comes from the copy that still runs. */
  kindOf(vmid: number): Kind {
    return this.#world.cfs.kindOf(vmid) ?? this.copies().find((copy) => copy.vmid === vmid)?.kind ?? 'lxc';
  }

  /** The config on that node. Throws Proxmox's 500 if there is none of that kind. */
  config(node: string, vmid: number, kind: Kind): { text: string; config: GuestConfig } {
    const text = this.#world.cfs.read(node, vmid, kind);
    if (text === null) throw new ApiError(500, missingConfig(node, vmid, kind));
    return { text, config: parseConfig(text) };
  }

  /** The config on that node, for a worker. Throws TaskFailure if there is none. */
  workerConfig(node: string, vmid: number, kind = this.kindOf(vmid)): GuestConfig {
    const text = this.#world.cfs.read(node, vmid, kind);
    if (text === null) throw new TaskFailure(missingConfig(node, vmid, kind));
    return parseConfig(text);
  }

  /** Writes a config. Without quorum pmxcfs refuses, and Proxmox's error names its temporary file. */
  async write(
    node: string,
    vmid: number,
    config: GuestConfig,
    pid: number,
    kind = this.kindOf(vmid),
  ): Promise<void> {
    const { nodes, cfs } = this.#world;
    await nodes.settled(node);
    // If the node failed while the write was blocked, nothing is written.
    if (nodes.get(node).power === 'off') throw new TaskFailure('power lost');
    if (!nodes.quorate(node))
      throw new TaskFailure(
        `unable to open file '/etc/pve/${configPath(kind, node, vmid)}.tmp.${pid}' - Permission denied`,
      );
    this.#world.statd.note();
    cfs.write(node, vmid, formatConfig(this.identities.written(node, vmid, config)), kind);
  }

  /** Sets the config's lock; null removes it. */
  async setLock(node: string, vmid: number, lock: string | null, pid: number): Promise<void> {
    const config = this.workerConfig(node, vmid);
    await this.write(node, vmid, changedConfig(config, new Map([['lock', lock]])), pid);
  }

  /** Adds a running copy. */
  began(
    node: string,
    vmid: number,
    how: string,
    { at = this.#world.core.now(), state = 'running', resumed = false }: Beginning = {},
  ): void {
    const { core, tasks, statd } = this.#world;
    statd.note();
    const kind = this.kindOf(vmid);
    const config = parseConfig(this.#world.cfs.read(node, vmid) ?? '');
    const hostname = nameOf(kind, vmid, config.values);
    this.#store({
      node,
      vmid,
      kind,
      pid: tasks.newPid(node),
      startedAt: at,
      bootedAt: resumed ? 0 : at,
      state,
      hostname,
      ...linkOf(config),
      disk: this.diskOf(node, config) ?? null,
      memoryMiB: Number(config.values.get('memory') ?? '512') * (this.#world.spec.memoryUse ?? 1),
      hangs: false,
      programs: new Map(),
    });
    if (how !== '') core.event(`${node}: ${KINDS[kind].word} ${vmid} (${hostname}) ${how}`);
    this.#announce(this.copy(node, vmid));
  }

  /** Adds or replaces a copy unchanged, for a guest that does not boot, such as a migrated VM. */
  put(copy: LabCopy): void {
    this.#world.statd.note();
    this.#store(copy);
    this.changed();
  }

  /** Pauses VMs whose storage has no free space, until they are resumed (`werror=enospc`, QEMU's source). */
  stall(): void {
    const { storages } = this.#world;
    for (const { node, vmid, kind, state, disk } of this.copies())
      if (kind === 'qemu' && state === 'running' && disk !== null && storages.isFull(disk.storage, node))
        this.setState(node, vmid, 'io-error', 'stands still: no room on its disk');
  }

  /** Reports a booting copy to the listeners: now, and again when its services start responding. */
  #announce(copy: LabCopy | undefined): void {
    const { core } = this.#world;
    if (copy !== undefined) recordWrites(this.#world, copy);
    this.changed();
    core.after(FIRST_WRITE_MS, () => this.stall());
    const { services = [], system } = copy?.disk?.content ?? {};
    for (const { startSeconds = 0 } of services) {
      const seconds = startSeconds + (system?.bootSeconds ?? 0);
      if (seconds > 0) core.after(seconds * 1000, () => core.changed());
    }
  }

  /** The disk with the guest's identity. */
  diskOf(node: string, config: GuestConfig): Disk | undefined {
    const [, drive = ''] = bootDisk(config) ?? [];
    return this.#world.storages.disk(volumeIn(config.values.get('rootfs') ?? drive), node);
  }

  /** Removes a copy that has stopped. */
  ended(node: string, vmid: number, how: string): void {
    const copy = this.copy(node, vmid);
    if (copy === undefined) return;
    this.#world.statd.note();
    recordWrites(this.#world, copy);
    this.#remove(copy);
    if (copy.kind === 'qemu')
      this.#world.locks.cleanUp(node, vmid, () => this.copy(node, vmid) !== undefined);
    if (how !== '')
      this.#world.core.event(`${node}: ${KINDS[copy.kind].word} ${vmid} (${copy.hostname}) ${how}`);
    this.changed();
  }

  /** Pauses or resumes a VM's guest. Its process stays the same. */
  setState(node: string, vmid: number, state: LabCopy['state'], how: string): void {
    const copy = this.copy(node, vmid);
    if (copy === undefined || copy.state === state) return;
    this.#world.statd.note();
    // If QEMU was started without its guest, the guest boots only now.
    const bootedAt = copy.state === 'prelaunch' ? this.#world.core.now() : copy.bootedAt;
    this.#store({ ...copy, state, bootedAt });
    this.#world.core.event(`${node}: VM ${vmid} (${copy.hostname}) ${how}`);
    this.#announce(this.copy(node, vmid));
  }

  /** Makes QEMU stop responding, as when its storage is lost. */
  hang(node: string, vmid: number): void {
    const copy = this.copy(node, vmid);
    if (copy === undefined) return;
    this.#store({ ...copy, hangs: true });
    this.#world.core.event(`${node}: VM ${vmid} (${copy.hostname}) hangs`);
    this.changed();
  }

  /** Freezes or thaws a container's processes. Its status stays `running`. */
  setFrozen(node: string, vmid: number, isFrozen: boolean): void {
    const copy = this.copy(node, vmid);
    if (copy?.kind !== 'lxc' || copy.hangs === isFrozen) return;
    this.#store({ ...copy, hangs: isFrozen });
    this.#world.core.event(`${node}: CT ${vmid} (${copy.hostname}) ${isFrozen ? 'stays frozen' : 'thawed'}`);
    this.changed();
  }

  /** Detaches a VM's network interfaces from their bridges, as root would. */
  setApart(copy: LabCopy): void {
    if (copy.apart === true) return;
    this.#store({ ...copy, apart: true });
    this.namespaces.add(`${copy.node}/${copy.vmid}`);
    this.#world.core.event(`${copy.node}: network of VM ${copy.vmid} (${copy.hostname}) set apart`);
  }

  /** Resets a VM: the guest reboots, and the QEMU process keeps running. */
  reset(node: string, vmid: number, owner: string): void {
    const copy = this.copy(node, vmid);
    if (copy === undefined) return;
    this.#store({ ...copy, bootedAt: this.#world.core.now(), shutdown: undefined });
    this.#world.core.event(`${node}: VM ${vmid} (${copy.hostname}) reset by ${owner}`);
    this.#announce(copy);
  }

  /** Whether a copy's OS has finished booting. */
  isBooted({ state, hangs, bootedAt, disk }: LabCopy): boolean {
    const seconds = disk?.content.system?.bootSeconds ?? 0;
    return state === 'running' && !hangs && this.#world.core.since(bootedAt) >= seconds * 1000;
  }

  agentAnswers(copy: LabCopy): boolean {
    return copy.disk?.content.system?.agent === true && this.isBooted(copy);
  }

  /** Applies a config change to a running copy. Its link state changes immediately. */
  reconfigured(node: string, vmid: number): void {
    const copy = this.copy(node, vmid);
    const text = this.#world.cfs.read(node, vmid);
    if (copy === undefined || text === null) return;
    this.#store({ ...copy, ...linkOf(parseConfig(text)) });
    this.changed();
  }

  /** Power loss: removes all copies on the node immediately. */
  nodeLost(node: string): void {
    for (const copy of this.copies()) if (copy.node === node) this.#remove(copy);
    this.starts.nodeLost(node);
    for (const namespace of this.namespaces)
      if (namespace.startsWith(`${node}/`)) this.namespaces.delete(namespace);
    this.changed();
  }

  breakService(hostname: string, broken: boolean, node: string | null = null): void {
    if (broken) this.#broken.set(hostname, node);
    else this.#broken.delete(hostname);
    for (const copy of this.#copies.values())
      if (copy.hostname === hostname && copy.shutdown !== undefined) copy.shutdown.keepsServing = !broken;
    this.#world.core.event(
      `service of ${hostname}: ${broken ? 'broken' : 'fixed'}${node === null ? '' : ` on ${node}`}`,
    );
    this.#world.core.changed();
  }

  /** No packet reaches the node's guests that have started by `until`: Infinity for a lost VLAN, now for a new bridge. */
  detach(node: string, until: number): void {
    this.#detached.set(node, until);
    this.#world.core.changed();
  }

  #isBroken(copy: LabCopy): boolean {
    const where = this.#broken.get(copy.hostname);
    return where === null || where === copy.node || this.shutdowns.hasEndedServices(copy);
  }

  running(host?: string): RunningCopy[] {
    const guests = (host === undefined ? this.copies() : this.#servingAt(host)).filter(
      ({ state }) => state !== 'prelaunch',
    );
    return guests.map((copy) => {
      const linkDown = copy.linkDown || copy.bootedAt <= (this.#detached.get(copy.node) ?? -Infinity);
      const reachable = this.#world.nodes.get(copy.node).network === 'up' && !linkDown;
      const up = reachable && this.isBooted(copy) && !this.#isBroken(copy);
      const upForMs =
        this.#world.core.since(copy.bootedAt) - (copy.disk?.content.system?.bootSeconds ?? 0) * 1000;
      return {
        vmid: copy.vmid,
        node: copy.node,
        hostname: copy.hostname,
        mac: identityOf(copy),
        ...(linkDown ? { linkDown: true } : {}),
        services: servicesOf(copy).map((service) => ({
          ...service,
          up: up && upForMs >= (service.startSeconds ?? 0) * 1000,
        })),
      };
    });
  }

  /**
   * The services that respond inside a copy's network, whether or not it is reachable from outside; null: the copy is
   * not running.
   */
  inside(node: string, vmid: number): readonly ServiceSpec[] | null {
    const copy = this.copy(node, vmid);
    if (copy === undefined || copy.state === 'prelaunch') return null;
    return this.#isBroken(copy) ? [] : (copy.disk?.content.services ?? []);
  }

  changed(): void {
    this.#world.checker.check(
      this.#world,
      this.copies().map((copy) => ({
        node: copy.node,
        vmid: copy.vmid,
        word: KINDS[copy.kind].word,
        hostname: copy.hostname,
        identity: identityOf(copy),
        isolated: copy.linkDown || isPaused(copy) || copy.state === 'prelaunch',
      })),
    );
    this.#world.core.changed();
  }
}

export function missingConfig(node: string, vmid: number, kind: Kind): string {
  return `Configuration file '${configPath(kind, node, vmid)}' does not exist`;
}
