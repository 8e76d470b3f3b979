import { ApiError } from '../api/http.ts';
import { KINDS } from '../guests/kind.ts';
import { spawnHaStop, spawnStart } from '../guests/power.ts';
import { drivesOf } from '../guests/vm/vm-disks.ts';
import type { World } from '../world.ts';
import { connected } from './node-state.ts';

export interface HaResource {
  readonly sid: string;
  readonly vmid: number;
  state: string;
  group: string | undefined;
  comment: string | undefined;
  maxRestart: number | undefined;
  maxRelocate: number | undefined;
  /** The entry was added while its node was up, so that node's LRM is active and has a watchdog. */
  enrolledAlive: boolean;
  /** The entry has no effect, because its node has no active LRM. */
  inert: boolean;
  /** The manager seeks the guest on another node, and has put the entry into its error state. */
  isMisplaced?: boolean;
  /** When the entry was added or its requested state changed. */
  since: number;
}

export interface HaGroup {
  readonly group: string;
  readonly nodes: readonly string[];
  readonly restricted: boolean;
  readonly nofailback: boolean;
  readonly comment: string | undefined;
}

/** An HA rule of 9.x. */
export interface HaRule {
  readonly rule: string;
  readonly type: string;
  readonly nodes: readonly string[];
  readonly resources: readonly string[];
  readonly strict: boolean;
  readonly disabled: boolean;
  readonly affinity: string | undefined;
  readonly comment: string | undefined;
}

/** The HA manager's files in /etc/pve. */
export interface HaFiles {
  readonly resources: readonly HaResource[];
  readonly groups: readonly HaGroup[];
  readonly rules: readonly HaRule[];
}

/** Measured (docs/dev/proxmox.md, “Autostart block”), in milliseconds. */
const TIMES = {
  /**
   * From the entry's creation or the node's failure, whichever is later, until the CRM "fences" the node and moves the
   * config.
   */
  recovery: 70_000,
  /**
   * Like `recovery`, for a guest that was added to HA while its node was up: the node's agent lock must expire first.
   */
  fencedRecovery: 139_000,
  /** How long the CRM waits for a failed node's LRM to stop a service. */
  stopWait: 60_000,
  /** A round of the CRM and a round of the LRM. */
  act: 10_000,
} as const;

/** The HA manager, with entries for single guests only. */
export class Ha {
  readonly resources = new Map<string, HaResource>();
  readonly groups = new Map<string, HaGroup>();
  readonly rules = new Map<string, HaRule>();
  /** Nodes in maintenance mode. The lab moves only their diskless HA resources away. */
  readonly maintained = new Set<string>();
  /** How HA treats its entries while it is disarmed (9.1); null: it is armed. */
  disarmed: 'freeze' | 'ignore' | null = null;
  /** Called when entries are added, removed or changed. */
  onChange: () => void = () => undefined;
  /** The node of each entry that was removed while HA was disarmed. The manager forgets it a round after it is armed. */
  readonly #remembered = new Map<string, string | null>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  dump(): HaFiles {
    return {
      resources: [...this.resources.values()].map((resource) => ({ ...resource })),
      groups: [...this.groups.values()],
      rules: [...this.rules.values()],
    };
  }

  /** Replaces all entries, groups and rules with those of a dump. */
  load({ resources, groups, rules }: HaFiles): void {
    for (const map of [this.resources, this.groups, this.rules]) map.clear();
    for (const resource of resources) this.resources.set(resource.sid, { ...resource });
    for (const group of groups) this.groups.set(group.group, group);
    for (const rule of rules) this.rules.set(rule.rule, rule);
    for (const resource of this.resources.values()) this.schedule(resource);
  }

  /** The entry through which HA manages a vmid. Ignored entries do not count. */
  managing(vmid: number): HaResource | undefined {
    const resource = this.resources.get(`ct:${vmid}`) ?? this.resources.get(`vm:${vmid}`);
    const passed = resource?.state === 'ignored' || this.disarmed === 'ignore';
    return passed ? undefined : resource;
  }

  /**
   * Arms or disarms HA immediately; the real manager takes 15 to 30 s. Most changes to entries while HA is frozen are not
   * simulated.
   */
  arm(mode: 'freeze' | 'ignore' | null): void {
    this.disarmed = mode;
    if (mode === null && this.#remembered.size > 0)
      this.#world.core.after(TIMES.act, () => this.#remembered.clear());
    this.#world.core.event(mode === null ? 'HA: armed' : `HA: disarmed, resource mode: ${mode}`);
    this.#world.watchdog.look();
    this.rebalance();
  }

  /** `ha-manager crm-command node-maintenance`. Refused for a node that is not online (PVE's source, unmeasured). */
  maintain(node: string, how: 'enable' | 'disable'): void {
    const { core, nodes } = this.#world;
    if (how === 'enable' && !nodes.get(node).member)
      return core.event(`HA: crm command error - node not online: enable-node-maintenance ${node}`);
    if (how === 'enable') this.maintained.add(node);
    else this.maintained.delete(node);
    core.event(`HA: maintenance of node ${node} ${how}d`);
    this.rebalance();
  }

  /** Lets the manager reconsider where the started resources run. */
  rebalance(): void {
    for (const resource of this.resources.values()) if (resource.state === 'started') this.schedule(resource);
  }

  create(resource: Omit<HaResource, 'enrolledAlive' | 'inert' | 'since'>): void {
    const { nodes, cfs, core, guests } = this.#world;
    const owner = cfs.find(resource.vmid);
    if (owner === null || KINDS[guests.kindOf(resource.vmid)].ha !== resource.sid.slice(0, 2))
      throw new ApiError(500, `create resource failed: resource '${resource.sid}' does not exist in cluster`);
    if (this.resources.has(resource.sid))
      throw new ApiError(500, `create resource failed: resource ID '${resource.sid}' already defined`);
    if (resource.group !== undefined && !this.groups.has(resource.group))
      throw new ApiError(500, `create resource failed: HA group '${resource.group}' does not exist`);
    const node = nodes.get(owner);
    const alive = node.member && node.network === 'up' && node.api;
    const inert = !alive && resource.state !== 'started';
    const isMisplaced = (this.#remembered.get(resource.sid) ?? owner) !== owner;
    const added = { ...resource, isMisplaced, enrolledAlive: alive, inert, since: core.now() };
    this.resources.set(resource.sid, added);
    const guard = added.state === 'disabled' ? ' (guard)' : '';
    core.event(`HA: ${resource.sid} added, ${added.state}${guard}`);
    this.onChange();
    if (alive && guests.copy(owner, resource.vmid) === undefined && added.state !== 'started') return;
    this.schedule(added);
  }

  /** Changes the requested state, as an operator or the API does. */
  setState(resource: HaResource, state: string): void {
    resource.state = state === 'enabled' ? 'started' : state;
    resource.since = this.#world.core.now();
    if (state === 'disabled') resource.isMisplaced = false;
    // For an entry that the node's LRM does not know, only a start activates the LRM.
    if (resource.state === 'started') resource.inert = false;
    this.#world.core.event(`HA: ${resource.sid} set to ${resource.state}`);
    this.onChange();
    this.schedule(resource);
  }

  remove(sid: string): void {
    const resource = this.resources.get(sid);
    if (resource === undefined) return;
    this.resources.delete(sid);
    if (this.disarmed !== null) this.#remembered.set(sid, this.#world.cfs.find(resource.vmid));
    this.#world.core.event(`HA: ${sid} removed`);
    this.onChange();
  }

  /** Removes a deleted entry from the rules that name it, and removes rules that are then empty. */
  purge(sid: string): void {
    for (const rule of this.rules.values()) {
      const resources = rule.resources.filter((resource) => resource !== sid);
      if (resources.length === 0) this.rules.delete(rule.rule);
      else this.rules.set(rule.rule, { ...rule, resources });
    }
  }

  /** The preferred nodes of an entry, and whether it is restricted to them; null: no group or rule applies. */
  #affinity(resource: HaResource): { readonly nodes: readonly string[]; readonly strict: boolean } | null {
    const group = resource.group === undefined ? undefined : this.groups.get(resource.group);
    if (group !== undefined) return { nodes: group.nodes, strict: group.restricted };
    const rule = [...this.rules.values()].find(
      (haRule) =>
        haRule.type === 'node-affinity' && !haRule.disabled && haRule.resources.includes(resource.sid),
    );
    return rule ?? null;
  }

  /** The rules that 9.x lists, and will create, for groups that have not been migrated yet. */
  groupsAsRules(): HaRule[] {
    return [...this.groups.values()].flatMap(({ group, nodes, restricted }) => {
      const resources = [...this.resources.values()].filter((resource) => resource.group === group);
      return resources.length === 0
        ? []
        : [
            {
              rule: `ha-group-${group}`,
              type: 'node-affinity',
              nodes,
              resources: resources.map(({ sid }) => sid),
              strict: restricted,
              disabled: false,
              affinity: undefined,
              comment: `Generated from HA group '${group}'.`,
            },
          ];
    });
  }

  /** Re-evaluates every entry after a node has left or joined. */
  membershipChanged(): void {
    const { cfs, core, nodes } = this.#world;
    for (const resource of this.resources.values()) {
      const owner = cfs.find(resource.vmid);
      // The CRM is still waiting for an LRM to process the entry. If the node recovers during this time, its LRM
      // becomes active, even for an autostart block.
      const waits = core.since(resource.since) < TIMES.stopWait;
      if (owner !== null && nodes.get(owner).member && waits) resource.inert = false;
      this.schedule(resource);
    }
  }

  /** Schedules the manager's action on an entry after the measured delay. */
  schedule(resource: HaResource): void {
    const { core, cfs, nodes } = this.#world;
    if (resource.state === 'ignored' || this.disarmed !== null) return;
    const owner = cfs.find(resource.vmid);
    if (owner === null) return;
    const dead = !nodes.get(owner).member;
    const delay = dead ? (resource.enrolledAlive ? TIMES.fencedRecovery : TIMES.recovery) : TIMES.act;
    core.after(delay, () => {
      if (this.resources.get(resource.sid) !== resource) return;
      if (cfs.find(resource.vmid) !== owner || nodes.get(owner).member === dead) return;
      if (dead) this.#recover(resource, owner);
      else this.#act(resource, owner);
    });
  }

  #recover(resource: HaResource, owner: string): void {
    const { core, cfs, nodes } = this.#world;
    const viewer = nodes.all().find((node) => node.member && node.api && nodes.quorate(node.name));
    if (viewer === undefined || resource.state === 'ignored' || this.disarmed !== null) return;
    const online = nodes.all().filter((node) => node.member && node.api);
    const belongs = this.#affinity(resource);
    const preferred = online.filter((node) => belongs?.nodes.includes(node.name) === true);
    const target = preferred[0] ?? (belongs?.strict === true ? undefined : online[0]);
    // The entry is restricted to offline nodes, so the guest stays in place while the rule applies.
    if (target === undefined) {
      core.after(TIMES.act, () => {
        const same = this.resources.get(resource.sid) === resource && cfs.find(resource.vmid) === owner;
        if (same && !nodes.get(owner).member) this.#recover(resource, owner);
      });
      return;
    }
    cfs.move(resource.vmid, owner, target.name);
    resource.inert = false;
    core.event(`HA: ${resource.sid} moved from ${owner} to ${target.name}, ${resource.state}`);
    this.onChange();
    if (resource.state === 'started') this.schedule(resource);
  }

  /** Moves a started VM without disks to its preferred node, or off a node in maintenance. Returns whether it did. */
  #migrate(resource: HaResource, owner: string): boolean {
    const { core, cfs, guests, nodes } = this.#world;
    const { sid, vmid, state } = resource;
    const belongs = this.#affinity(resource);
    if (state !== 'started' || belongs?.strict !== false) return false;
    if (!sid.startsWith('vm:') || drivesOf(guests.workerConfig(owner, vmid)).length > 0) return false;
    const usable = nodes
      .all()
      .flatMap((node) =>
        node.member && connected(node) && node.api && !this.maintained.has(node.name) ? [node.name] : [],
      );
    const target = [...belongs.nodes, owner, ...usable].find((name) => usable.includes(name));
    if (target === undefined || target === owner) return false;
    guests.ended(owner, vmid, '');
    cfs.move(vmid, owner, target);
    core.event(`HA: ${sid} moved from ${owner} to ${target}, ${state}`);
    this.onChange();
    this.schedule(resource);
    return true;
  }

  #act(resource: HaResource, owner: string): void {
    const { guests, nodes } = this.#world;
    const node = nodes.get(owner);
    if (resource.inert || !node.api || node.network === 'cut' || !nodes.quorate(owner)) return;
    if (this.disarmed !== null || this.#migrate(resource, owner)) return;
    const running = guests.copy(owner, resource.vmid) !== undefined;
    const place = { node: owner, vmid: resource.vmid };
    if (resource.state === 'started' && !running)
      spawnStart(this.#world, { ...place, owner: 'root@pam', who: 'HA' });
    else if (resource.state !== 'started' && running) spawnHaStop(this.#world, place);
  }
}
