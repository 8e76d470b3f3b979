/** Worlds for the tests of decisions: a healthy cluster of three nodes, and short methods that add faults. */

import { decide } from '../../../lib/decide/decide.ts';
import type {
  ClusterView,
  GuestDetail,
  GuestView,
  NodeView,
  Observation,
} from '../../../lib/model/cluster/observation.ts';
import { PROXWARDEN_TAG, type Lineage } from '../../../lib/model/copies/lineage.ts';
import type { PendingCopy } from '../../../lib/model/copies/pending-copy.ts';
import type { Decision, FailoverRequest } from '../../../lib/model/decision.ts';
import type { FenceConfig } from '../../../lib/model/inventory/fence.ts';
import type { ProtectedGuest, Inventory, Limits } from '../../../lib/model/inventory/inventory.ts';
import { emptyGuestState, emptyState } from '../../../lib/model/state/empty-state.ts';
import type { GuestState, State } from '../../../lib/model/state/state.ts';
import { textOf } from '../../../lib/util/advice.ts';
import type { Draft } from '../../draft.ts';
import { HTTP_FENCE, nodeOf, storagesOf } from './node-parts.ts';
import {
  backupOf,
  containerOf,
  HOUR,
  deepFreeze,
  detailOf,
  guestOf,
  identityOf,
  copyOf,
  lineOf,
  MINUTE,
  NOW,
  probeOf,
  type ContainerPatch,
} from './parts.ts';

/** A world. Every method changes it and returns it, so that a test reads as a sentence. */
export class World {
  readonly view: Draft<ClusterView>;
  readonly observation: Draft<Observation>;
  readonly state: State = emptyState();
  readonly guests: Record<string, ProtectedGuest> = {};
  readonly fences: Record<string, FenceConfig[]> = {};
  readonly busy = new Map<string, string>();
  limits: Limits = { failoversPerRun: 3, failoversPerHour: 6, restoresPerNode: 1, restoresPerStorage: 2 };
  keepApart: Record<string, string[]> = {};
  readonly pendingCopies: PendingCopy[] = [];
  now = NOW;

  constructor(nodes: readonly string[]) {
    this.view = {
      cluster: 'home',
      at: NOW,
      endpoints: nodes.map((node) => ({
        endpoint: `https://${node}:8006`,
        ok: true,
        error: null,
        node,
        quorate: true,
        online: [...nodes],
      })),
      via: `https://${nodes[0] ?? ''}:8006`,
      version: '8.4.1',
      standalone: false,
      quorate: true,
      nodes: nodes.map((name) => nodeOf(name)),
      guests: [],
      storages: nodes.flatMap((node) => storagesOf(node)),
      ha: [],
      haGroups: [],
      haRules: [],
      lrms: null,
      mayGuard: true,
      maySysModify: null,
      mayNameDisks: null,
      lineages: [],
      unread: [],
      details: [],
      fences: [],
      problems: [],
    };
    this.observation = {
      version: 2,
      at: NOW,
      inventory: 'digest',
      canaries: [probeOf('ok', 'ping 10.0.0.1'), probeOf('ok', 'tcp 10.0.0.20:8007')],
      probes: {},
      clusters: { home: this.view },
      backups: [],
    };
  }

  /** Adds a guest to the inventory. Its original runs on `on` (null: there is none) and passes its checks. */
  has(patch: ContainerPatch = {}, on: string | null = 'pve1'): this {
    const guest = containerOf(patch);
    const { name, vmid } = guest;
    this.guests[name] = guest;
    this.observation.probes[name] = [probeOf('ok', guest.checks[0]?.label)];
    if (on !== null) {
      this.runs(on, vmid);
      this.observation.backups.push(backupOf({ vmid }));
      const current = copyOf({ node: on, vmid });
      this.record(name, { identity: { ...identityOf(), vmid }, current, lastHealthyAt: NOW - HOUR });
    }
    return this;
  }

  /** Adds a running guest with its details and its interface. */
  runs(
    node: string,
    vmid: number,
    guest: Partial<Draft<GuestView>> = {},
    detail: Partial<Draft<GuestDetail>> = {},
  ): this {
    this.view.guests.push(guestOf(node, vmid, guest));
    this.view.details.push(detailOf(node, vmid, detail));
    if ((detail.status ?? 'running') === 'running') this.node(node).netstat?.push(vmid);
    return this;
  }

  /** Sets how much memory a guest uses, in bytes. A missing guest is added as an unrelated one. */
  uses(node: string, vmid: number, memUsed: number): this {
    const guest = this.view.guests.find((g) => g.node === node && g.vmid === vmid);
    if (guest === undefined) this.view.guests.push(guestOf(node, vmid, { memUsed }));
    else guest.memUsed = memUsed;
    return this;
  }

  /** Adds a copy with its lineage line, on the vmid of its epoch. `known`: the state knows it as the current one. */
  copy(line: Partial<Lineage> = {}, status: 'running' | 'stopped' = 'running', known = true): this {
    const epoch = line.epoch ?? 1;
    const before = epoch === 1 ? 'pve1/101@0' : `pve2/${(epoch - 1) * 1_000_000 + 101}@${epoch - 1}`;
    const full = lineOf({ vmid: epoch * 1_000_000 + 101, supersedes: before, ...line });
    const { node, vmid, phase } = full;
    this.runs(
      node,
      vmid,
      { tags: [PROXWARDEN_TAG], status },
      { status, onboot: status === 'running', tags: [PROXWARDEN_TAG] },
    );
    this.view.lineages.push({ node, vmid, line: full });
    if (known)
      this.record(full.container, {
        current: copyOf({ node, vmid, epoch, phase, since: full.at, operation: full.operation }),
        identity: { ...identityOf(), vmid },
      });
    return this;
  }

  /** Stops a guest, as its own node reports: no interface, onboot=0. `detail` may name an operator's task. */
  stops(node: string, vmid: number, detail: Partial<Draft<GuestDetail>> = {}): this {
    const guest = this.view.guests.find((g) => g.node === node && g.vmid === vmid);
    if (guest !== undefined) guest.status = 'stopped';
    this.changeDetail(node, vmid, { status: 'stopped', onboot: false, ...detail });
    const { netstat } = this.node(node);
    if (netstat !== null) this.node(node).netstat = netstat.filter((id) => id !== vmid);
    return this;
  }

  changeDetail(node: string, vmid: number, patch: Partial<Draft<GuestDetail>>): this {
    const index = this.view.details.findIndex((d) => d.node === node && d.vmid === vmid);
    const before = this.view.details[index] ?? detailOf(node, vmid);
    if (index !== -1) this.view.details.splice(index, 1);
    this.view.details.push({ ...before, ...patch });
    return this;
  }

  /** Fails a node: it is offline for the others, its API is gone, and its guests are as the others last saw them. */
  dies(name: string): this {
    Object.assign(this.node(name), { online: false, apiAnswers: false, netstat: null, pingAnswers: false });
    this.state.silent[`home/${name}`] = { since: NOW - 3 * MINUTE, at: NOW };
    for (const endpoint of this.view.endpoints)
      endpoint.online = endpoint.online.filter((node) => node !== name);
    for (const endpoint of this.view.endpoints)
      if (endpoint.node === name) Object.assign(endpoint, { ok: false, error: 'no answer', quorate: false });
    this.view.details = this.view.details.filter((d) => d.node !== name);
    const lost = this.view.lineages.filter((l) => l.node === name);
    this.view.lineages = this.view.lineages.filter((l) => l.node !== name);
    this.view.unread.push(...lost.map(({ node, vmid }) => ({ node, vmid })));
    for (const guest of Object.values(this.guests)) {
      const at = this.state.containers[guest.name]?.current;
      if (at?.node === name) this.answers(guest.name, 'silent');
    }
    return this;
  }

  /** Lets five minutes pass, after which lists only have the vmids of a failed node's guests. */
  forgets(name: string): this {
    this.view.guests = this.view.guests.map((g) =>
      g.node === name ? { ...g, name: '', status: 'unknown', tags: [], memMax: null } : g,
    );
    this.view.unread = this.view.unread.filter((u) => u.node !== name);
    return this;
  }

  answers(name: string, how: 'ok' | 'silent' | 'refused' | 'unasked'): this {
    this.observation.probes[name] = [probeOf(how, this.guests[name]?.checks[0]?.label)];
    return this;
  }

  /** The container has failed `times` times in a row, up to now. */
  failed(name = 'dns', times = 3): this {
    return this.record(name, { failures: times, countedAt: NOW, firstFailureAt: NOW - times * MINUTE });
  }

  record(name: string, patch: Partial<GuestState>): this {
    this.state.containers[name] = { ...(this.state.containers[name] ?? emptyGuestState()), ...patch };
    return this;
  }

  /** Adds a fence read of just now. It adds only the status; `plug` gives the node a driver as well. */
  reads(node: string, power: 'on' | 'off' | 'unknown', by = 'http', at = NOW): this {
    this.view.fences.push({ node, driver: by, power, at, detail: `power=${power}` });
    return this;
  }

  plug(node: string): this {
    this.fences[node] = [HTTP_FENCE];
    return this;
  }

  guard(node: string, vmid: number): this {
    this.view.ha.push({ sid: `ct:${vmid}`, state: 'disabled', group: `pw-guard-${node}`, comment: 'op-1' });
    this.view.haGroups.push({ group: `pw-guard-${node}`, nodes: [node], restricted: true });
    return this;
  }

  entry(name: string, patch: ContainerPatch): this {
    const before = this.guests[name] ?? containerOf({ name });
    this.guests[name] = {
      ...before,
      ...patch,
      backup: { ...before.backup, ...patch.backup },
      failover: { ...before.failover, ...patch.failover },
      hooks: { ...before.hooks, ...patch.hooks },
    };
    return this;
  }

  /** Makes any other change, in a function. */
  but(change: (world: this) => void): this {
    change(this);
    return this;
  }

  node(name: string): Draft<NodeView> {
    const node = this.view.nodes.find((n) => n.name === name);
    if (node === undefined) throw new Error(`no node ${name} in this world`);
    return node;
  }

  container(name = 'dns'): ProtectedGuest {
    const guest = this.guests[name];
    if (guest === undefined) throw new Error(`no container ${name} in this world`);
    return guest;
  }

  get inventory(): Inventory {
    return {
      dir: '/inventory',
      files: ['home.yaml'],
      digest: 'digest',
      clusters: {
        home: {
          name: 'home',
          file: 'home.yaml',
          endpoints: this.view.endpoints.map((e) => e.endpoint),
          credentials: { kind: 'token', token: { kind: 'env', name: 'TOKEN' } },
          tls: { kind: 'system' },
          timeoutMs: 10_000,
          canaries: [],
          shell: { kind: 'ssh', user: 'root', port: 22, key: null, knownHosts: null },
          nodes: Object.fromEntries(
            Object.entries(this.fences).map(([node, fence]) => [
              node,
              fence.length === 0 ? { fence, hasNoFence: true } : { fence },
            ]),
          ),
        },
      },
      guests: this.guests,
      limits: this.limits,
      keepApart: this.keepApart,
      notify: { to: [], repeatMs: 14_400_000 },
      heartbeat: null,
      warnings: [],
    };
  }

  decisions(request?: FailoverRequest): Decision[] {
    const { inventory, observation, state, now, busy, pendingCopies } = this;
    const decisions = decide(
      deepFreeze(structuredClone({ inventory, observation, state, now, busy, pendingCopies, request })),
    );
    // Checks rule 9 in every test.
    for (const { evidence, flip, gate, ok } of decisions.flatMap(({ gates }) => gates))
      if (!ok && (evidence === '' || textOf(flip ?? '').length <= 5))
        throw new Error(
          `the gate ${gate} refuses (${evidence}), and does not say what would lift it: ${textOf(flip)}`,
        );
    return decisions;
  }

  /** The decision on one container. */
  decides(name = 'dns', request?: Omit<FailoverRequest, 'container'>): Decision {
    const decision = this.decisions(request === undefined ? undefined : { ...request, container: name }).find(
      (d) => d.container === name,
    );
    if (decision === undefined) throw new Error(`no decision on ${name}`);
    return decision;
  }
}

/** pve1, pve2 and pve3, and `dns` (101) on pve1, healthy, backed up an hour ago. */
export function world(): World {
  return new World(['pve1', 'pve2', 'pve3']).has();
}

/** The node of `dns` has failed, its plug reports off, and `dns` has failed three times: a failover is due. */
export function dueWorld(): World {
  return world().dies('pve1').plug('pve1').reads('pve1', 'off').failed();
}

/** The gates that did not pass. */
export function failedGates(decision: Decision): string[] {
  return decision.gates.filter((g) => !g.ok).map((g) => g.gate);
}
