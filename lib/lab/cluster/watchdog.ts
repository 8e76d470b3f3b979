import type { World } from '../world.ts';
import { connected } from './node-state.ts';

/** Measured (docs/dev/proxmox.md, “Autostart block”), in milliseconds. */
const TIMES = {
  /** From the loss of the link until the node resets itself. The loss is detected after eight seconds. */
  reset: 66_000,
  loss: 8_000,
  /** How long an LRM stays active, with its watchdog armed, after its last resource is gone. */
  idle: 600_000,
  /** Until the lock of a failed LRM expires, and until a restarted LRM with started resources is active again. */
  lock: 120_000,
  restart: 40_000,
  /** How long the manager waits for an offline node before it fences its resources. */
  fence: 60_000,
} as const;

/**
 * The status that a node's LRM last wrote to the cluster file system. It stays unchanged while the node is not
 * responding.
 */
export interface LrmReport {
  readonly state: 'active' | 'wait_for_agent_lock' | 'maintenance';
  readonly mode: 'active' | 'shutdown' | 'restart' | 'maintenance' | 'disarm';
  /** Seconds, by the node's clock. */
  readonly timestamp: number;
}

/**
 * The LRMs' watchdogs. A node with HA resources arms its watchdog, and resets itself with everything on it after too
 * long without quorum. The lab does not simulate what an LRM does between two of its rounds.
 */
export class Watchdog {
  readonly #world: World;
  /** Nodes with an active LRM, and when each lost its last resource; null: it still has some. */
  readonly #armed = new Map<string, number | null>();
  readonly #frozen = new Map<string, LrmReport>();
  readonly #modes = new Map<string, LrmReport['mode']>();
  /** Nodes that had a started resource when they last had quorum. */
  readonly #serving = new Set<string>();
  /** By resource: the node that has reported it as running since its last change of state. */
  readonly #running = new Map<string, string>();
  /** Since when a manager with quorum has seen each node offline. */
  readonly #missed = new Map<string, number>();
  /** LRMs that cannot get their lock yet. */
  readonly #waiting = new Map<string, () => void>();
  readonly #resets = new Map<string, () => void>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Whether the node's LRM is active. */
  armed(node: string): boolean {
    this.look();
    return this.#isArmed(node);
  }

  word(node: string): LrmReport {
    this.look();
    return this.#frozen.get(node) ?? this.#live(node);
  }

  /** Whether the manager's status shows the resource with `running: 1`. */
  showsRunning(sid: string): boolean {
    this.look();
    return this.#running.has(sid);
  }

  /** Updates the watchdogs after a change of entries or membership. */
  look(): void {
    const { nodes, ha, cfs, core } = this.#world;
    for (const { name, power, corosync, api, silentSince } of nodes.all()) {
      if (power === 'off' || !corosync) continue;
      const quorate = nodes.quorate(name);
      const own = [...ha.resources.values()].filter(
        (resource) => resource.state !== 'ignored' && !resource.inert && cfs.find(resource.vmid) === name,
      );
      // Without quorum, the node receives no updates and cannot acquire a lock.
      const isInformed = quorate && connected(nodes.get(name));
      if (isInformed && own.some(({ state }) => state === 'started')) this.#serving.add(name);
      else if (isInformed) this.#serving.delete(name);
      const mayLock = this.#armed.has(name) || (api && isInformed && !this.#waiting.has(name));
      if (isInformed && (ha.disarmed !== null || this.#restsInMaintenance(name))) this.#armed.delete(name);
      else if (own.length > 0 && quorate && mayLock) this.#armed.set(name, null);
      else if (quorate && this.#armed.get(name) === null) this.#armed.set(name, core.now());
      if (quorate) {
        if (silentSince === null) this.#frozen.delete(name);
        this.#resets.get(name)?.();
        this.#resets.delete(name);
      } else if (this.#isArmed(name) && !this.#resets.has(name))
        this.#resets.set(
          name,
          core.after(TIMES.reset - TIMES.loss, () => this.#reset(name)),
        );
    }
    this.#updateRunning();
  }

  #updateRunning(): void {
    const { nodes, ha, cfs, core } = this.#world;
    const hasManager = nodes.all().some(({ name, member }) => member && nodes.quorate(name));
    for (const { name, member } of nodes.all())
      if (member || !hasManager) this.#missed.delete(name);
      else if (!this.#missed.has(name)) this.#missed.set(name, core.now());
    const before = new Map(this.#running);
    this.#running.clear();
    for (const { sid, vmid, state } of ha.resources.values()) {
      const node = nodes.find(cfs.find(vmid) ?? '');
      if (node === undefined || state !== 'started' || ha.disarmed !== null) continue;
      const { name } = node;
      const reports = nodes.quorate(name) && connected(node) && this.#isArmed(name);
      const isFenced = core.since(this.#missed.get(name) ?? core.now()) >= TIMES.fence;
      if (!isFenced && (reports || before.get(sid) === name)) this.#running.set(sid, name);
    }
  }

  /** Once its resources have left, an LRM in maintenance closes its watchdog. */
  #restsInMaintenance(node: string): boolean {
    return this.#world.ha.maintained.has(node) && !this.#serving.has(node);
  }

  /** The node has stopped responding: freezes its LRM status as the other nodes see it. */
  silent(node: string): void {
    this.look();
    if (!this.#frozen.has(node)) this.#frozen.set(node, this.#live(node));
  }

  /** The node shuts down cleanly, so its LRM closes the watchdog. */
  shutdown(node: string, mode: 'shutdown' | 'restart'): void {
    this.#modes.set(node, mode);
  }

  /**
   * `systemctl restart pve-ha-lrm`: the LRM closes the watchdog, and reacquires the lock only if it has an entry to
   * process. Started resources must be frozen first, which is impossible without quorum.
   */
  restart(node: string): void {
    const { nodes } = this.#world;
    if (this.#serving.has(node)) {
      if (!nodes.quorate(node) || !connected(nodes.get(node))) return;
      this.#wait(node, TIMES.restart);
    }
    this.#close(node);
    this.look();
  }

  /** The node has lost power, and its LRM is gone. */
  lost(node: string): void {
    if (this.#isArmed(node)) this.#wait(node, TIMES.lock);
    this.#close(node);
  }

  #wait(node: string, ms: number): void {
    this.#waiting.get(node)?.();
    const end = (): void => {
      this.#waiting.delete(node);
      this.look();
    };
    this.#waiting.set(node, this.#world.core.after(ms, end));
  }

  #close(node: string): void {
    this.#armed.delete(node);
    this.#modes.delete(node);
    this.#resets.get(node)?.();
    this.#resets.delete(node);
  }

  #isArmed(node: string): boolean {
    const idleSince = this.#armed.get(node);
    if (idleSince === undefined || this.#modes.has(node)) return false;
    return idleSince === null || this.#world.core.since(idleSince) < TIMES.idle;
  }

  #live(node: string): LrmReport {
    const { disarmed, maintained } = this.#world.ha;
    const mode = maintained.has(node) ? 'maintenance' : disarmed !== null ? 'disarm' : 'active';
    // A clean shutdown leaves the state `active` behind.
    const isActive = this.#modes.has(node) ? this.#serving.has(node) : this.#isArmed(node);
    return {
      state: isActive ? 'active' : this.#restsInMaintenance(node) ? 'maintenance' : 'wait_for_agent_lock',
      mode: this.#modes.get(node) ?? mode,
      timestamp: this.#world.core.seconds(),
    };
  }

  #reset(node: string): void {
    const { core, nodes } = this.#world;
    this.#resets.delete(node);
    core.event(`node ${node}: its watchdog resets it`);
    nodes.kill(node);
    nodes.revive(node);
  }
}
