/** A lab whose API calls all pass triggers, faults and invariant checks before and after they are carried out. */

import type { QuickOrder, QuickResult } from '../../../lib/lab/guests/shell.ts';
import { Lab } from '../../../lib/lab/lab.ts';
import type { Task, TaskFault } from '../../../lib/lab/tasks.ts';
import {
  LabUnreachable,
  type LabOptions,
  type LabRequest,
  type LabResponse,
} from '../../../lib/lab/types.ts';
import { arm } from './armed.ts';
import type { Network } from './prober.ts';
import { passes } from './routes.ts';
import type { Rules } from './rules.ts';
import { runners, type Runner } from './runner.ts';
import { recordStorageFaults } from './storage-faults.ts';
import { ADMIN_TOKEN } from './world.ts';

/** An event or a wrong answer for the calls that match, a limited number of times. */
export interface Trap {
  readonly pattern: RegExp;
  /** null: without limit. */
  times: number | null;
  readonly when: 'before' | 'after';
  /** Called when a call matches. A returned answer replaces the lab's, and a time (ms) delays the call. */
  readonly spring: () => LabResponse | 'lost' | number | undefined;
}

/** A list that records each trap as armed. */
export class Traps extends Array<Trap> {
  readonly #fire = new WeakMap<Trap, () => void>();

  override push(...traps: Trap[]): number {
    for (const trap of traps) this.#fire.set(trap, arm(`a trap ${trap.when} ${trap.pattern}`));
    return super.push(...traps);
  }

  spring(trap: Trap): ReturnType<Trap['spring']> {
    this.#fire.get(trap)?.();
    return trap.spring();
  }
}

/** The things that several labs share. */
export interface Shared {
  readonly all?: readonly Lab[];
  readonly traps: Traps;
  /** Writing calls that were carried out, in order: `POST /nodes/pve2/lxc 1000101`. */
  readonly calls: string[];
  /** Changes answers on their way to the runner; null: none is changed. */
  garble: ((response: LabResponse, from: 'api' | 'plug') => LabResponse) | null;
  /** How many answers `garble` has changed. */
  garbled: number;
}

/** The name under which the smart plugs get requests. */
export const PLUGS = 'plugs';

export class StagedLab extends Lab {
  /** The lab's specification. Changing it changes the world. */
  readonly spec: LabOptions['world'];
  readonly traps: Traps;
  readonly calls: string[];
  rules: Rules | null = null;
  /** Called when a request meets a plug that does not respond, or ignores it. */
  onPlugFault = (): void => undefined;
  /** The plugs do not respond. */
  plugsDead = false;
  /** All plugs accept orders but do nothing. */
  plugsStuck = false;
  /** Single plugs that accept orders but do nothing. */
  readonly stuck = new Set<string>();
  readonly #shared: Shared;
  readonly #twoSupplies: ReadonlySet<string>;
  /** Plugs that report "off" while their node gets its power elsewhere. */
  readonly bypassed = new Set<string>();
  /** Plugs that are off, of nodes with two power supplies. */
  readonly #unfed = new Set<string>();
  readonly #backups: string;
  readonly #network: Network;
  readonly #clock: LabOptions['clock'];
  readonly #nodes: ReadonlyMap<string, string>;

  constructor(
    options: LabOptions,
    network: Network,
    shared: Shared = { traps: new Traps(), calls: [], garble: null, garbled: 0 },
    twoSupplies: readonly string[] = [],
  ) {
    super(options);
    this.spec = options.world;
    this.#shared = shared;
    this.traps = shared.traps;
    this.calls = shared.calls;
    this.#backups = options.world.storages.find(({ content }) => content.includes('backup'))?.id ?? 'nas';
    this.#twoSupplies = new Set(twoSupplies);
    this.#network = network;
    this.#clock = options.clock;
    this.#nodes = new Map(options.world.nodes.map(({ ip, name }) => [ip, name]));
    recordStorageFaults(this);
  }

  /** `fire`: for a caller that records its faults as armed. */
  override failTasks<Fault extends TaskFault>(
    faultOf: (task: Task) => Fault | undefined,
    fire: (fault: Fault) => void = arm('tasks fail'),
  ): void {
    super.failTasks((task) => {
      const fault = faultOf(task);
      if (fault !== undefined) fire(fault);
      return fault;
    });
  }

  override omitGuest(vmid: number, answers: number): void {
    super.omitGuest(vmid, answers, arm(`answers lack ${vmid}`));
  }

  /** The first storage that takes backups. */
  get backupStorage(): string {
    return this.#backups;
  }

  /** The names of its nodes, by address. */
  get addresses(): ReadonlyMap<string, string> {
    return this.#nodes;
  }

  findNode(host: string): string | undefined {
    return this.#nodes.get(host);
  }

  /** A node with quorum, which can answer for the cluster. */
  get quorateNode(): string | undefined {
    return this.status().nodes.find((node) => node.api && node.quorate)?.name;
  }

  hasNode(name: string): boolean {
    return [...this.#nodes.values()].includes(name);
  }

  nodeAt(host: string): string {
    const name = this.findNode(host);
    if (name === undefined) throw new Error(`no node of the world has the address ${host}`);
    return name;
  }

  override handle(node: string, request: LabRequest): Promise<LabResponse> {
    return this.serve(node, request, runners.getStore());
  }

  /** Handles a request from this runner. */
  async serve(node: string, request: LabRequest, runner: Runner | undefined): Promise<LabResponse> {
    if (runner?.heldUp === true) await runner.free();
    if (isDead(runner)) return new Promise(() => undefined);
    const onIt = runner?.node === node;
    if (this.#network.runnerCut || (!onIt && this.#isCut(runner, node)))
      throw new LabUnreachable(node, 'timeout');
    if (node === PLUGS) return this.#plug(request, runner);
    const name = nameOf(request);
    const askedAt = this.#clock.now();
    const early = this.#spring('before', name, node);
    if (early === 'lost') throw new LabUnreachable(node, 'timeout');
    if (typeof early === 'number') await this.#clock.sleep(early);
    else if (early !== undefined) return early;
    this.rules?.before(node, request, runner, askedAt);
    const response = await super.handle(node, request, onIt);
    if (runner?.heldUp === true) await runner.free();
    if (isDead(runner)) return new Promise(() => undefined);
    if (request.method !== 'GET') {
      this.calls.push(`${name} ${response.status}`);
      runner?.called();
    }
    if (isDead(runner)) return new Promise(() => undefined);
    const late = this.#spring('after', name, node);
    if (runner?.heldUp === true) await runner.free();
    if (late === 'lost' || this.#isBlocked(runner, node)) throw new LabUnreachable(node, 'timeout');
    return this.#garbled(typeof late === 'object' ? late : response, 'api');
  }

  /** Orders to root shells pass traps and rules as calls do: `SHELL move-config nodes/pve1/lxc/101.conf @pve2`. */
  override async shell(
    node: string,
    order: QuickOrder,
    runner: Runner | undefined = runners.getStore(),
  ): Promise<QuickResult> {
    if (runner?.heldUp === true) await runner.free();
    if (isDead(runner)) return new Promise(() => undefined);
    if (this.#network.runnerCut || (runner?.node !== node && this.#isCut(runner, node)))
      throw new LabUnreachable(node, 'timeout');
    const lost: QuickResult = { kind: 'unknown', why: `the connection to ${node} was lost` };
    const subject =
      'from' in order ? order.from : 'sha1' in order ? order.path : 'vmid' in order ? String(order.vmid) : '';
    const name = `SHELL ${order.kind} ${subject}`;
    const early = this.#spring('before', name, node);
    if (early === 'lost') return lost;
    if (typeof early === 'number') await this.#clock.sleep(early);
    const writes = [
      'move-config',
      'set-onboot',
      'edit-config',
      'disarm',
      'stop-orphan',
      'lower-votes',
      'unlock',
      'vzdump',
    ].includes(order.kind);
    if (writes) this.rules?.shell(order, runner);
    const result = await super.shell(node, order);
    if (isDead(runner)) return new Promise(() => undefined);
    if (writes) {
      this.calls.push(`${name} @${node} ${result.kind}`);
      runner?.called();
    }
    if (isDead(runner)) return new Promise(() => undefined);
    return this.#spring('after', name, node) === 'lost' ? lost : result;
  }

  /** A trap on `pct restore 101` can add an event, but not replace the result. */
  override pct(node: string, args: readonly string[]): ReturnType<Lab['pct']> {
    const name = `pct ${args.slice(0, 2).join(' ')}`;
    this.#spring('before', name, node);
    const run = super.pct(node, args);
    this.#spring('after', name, node);
    return run;
  }

  /** Makes a call with all privileges. */
  async admin(method: string, path: string, fields: readonly string[]): Promise<string> {
    const node = /^\/nodes\/([^/]+)/.exec(path)?.[1] ?? this.quorateNode ?? '';
    const form = new URLSearchParams(fields.map((field): [string, string] => splitField(field))).toString();
    const inQuery = method === 'GET' || method === 'DELETE';
    const response = await super.handle(node, {
      method,
      path: `/api2/json${path}${inQuery && form !== '' ? `?${form}` : ''}`,
      headers: {
        authorization: `PVEAPIToken=${ADMIN_TOKEN}`,
        'content-type': 'application/x-www-form-urlencoded',
      },
      body: inQuery ? '' : form,
    });
    if (response.status !== 200)
      throw new Error(`${method} ${path}: ${response.status} ${response.statusText}`);
    return response.body;
  }

  #garbled(response: LabResponse, from: 'api' | 'plug'): LabResponse {
    const changed = this.#shared.garble?.(response, from) ?? response;
    if (changed !== response) this.#shared.garbled += 1;
    return changed;
  }

  /** Whether the runner is on a node whose requests do not get to `to`. */
  #isCut(runner: Runner | undefined, to: string): boolean {
    const node = runner?.machine?.node;
    if (node === undefined) return this.#isBlocked(runner, to);
    return this.nodeStatus().some((n) => n.name === node && n.network === 'cut');
  }

  /** The same for a stand-alone node. Its link to the plugs is checked before a request gets here. */
  #isBlocked(runner: Runner | undefined, node: string): boolean {
    const from = runner?.standalone ?? null;
    return node !== PLUGS && !passes(from, { what: 'api', node }, this.#shared.all ?? [], this.#network);
  }

  #spring(when: Trap['when'], name: string, node: string): ReturnType<Trap['spring']> {
    for (const trap of this.traps) {
      if (trap.when !== when || trap.times === 0 || !trap.pattern.test(`${name} @${node}`)) continue;
      if (trap.times !== null) trap.times -= 1;
      const answer = this.traps.spring(trap);
      if (answer !== undefined) return answer;
    }
    return undefined;
  }

  /** Answers `GET /plug/pve1/relay[?turn=off]` with `{"ison":…}`, as lib/lab/sockets/plugs.ts does. The plugs have their own network. */
  #plug(request: LabRequest, runner: Runner | undefined): LabResponse {
    if (this.plugsDead) {
      this.onPlugFault();
      throw new LabUnreachable('plugs', 'timeout');
    }
    const url = new URL(request.path, 'http://plugs');
    // A power strip with the second-generation API of Shelly. No scenario switches it.
    if (url.pathname === '/rpc/Switch.GetStatus') return jsonOf({ id: 0, output: true });
    if (url.pathname === '/rpc/Switch.GetConfig')
      return jsonOf(
        url.searchParams.get('id') === '1'
          ? { id: 1, initial_state: 'restore_last', auto_on: true }
          : { id: 0, initial_state: 'on' },
      );
    const plug = /^\/plug\/([^/]+)\/relay$/.exec(url.pathname)?.[1];
    // Any other plug has no power.
    if (plug === undefined) throw new LabUnreachable('plugs', 'timeout');
    const turn = url.searchParams.get('turn');
    if (turn === 'off' || turn === 'on') this.#turn(plug, turn, runner);
    return this.#garbled(jsonOf({ ison: this.#feeds(plug) }), 'plug');
  }

  /** Switches a plug. `pve1-b` is the plug of pve1's second power supply. */
  #turn(plug: string, turn: 'on' | 'off', runner: Runner | undefined): void {
    const node = plug.replace(/-b$/, '');
    this.rules?.plug(node, turn, runner);
    if (this.plugsStuck || this.stuck.has(plug) || this.bypassed.has(plug)) return this.onPlugFault();
    if (!this.#twoSupplies.has(node)) return this.setPlug(node, turn);
    if (turn === 'off') this.#unfed.add(plug);
    else this.#unfed.delete(plug);
    this.setPlug(node, this.#unfed.has(node) && this.#unfed.has(`${node}-b`) ? 'off' : 'on');
  }

  #feeds(plug: string): boolean {
    if (this.bypassed.has(plug)) {
      this.onPlugFault();
      return false;
    }
    const node = plug.replace(/-b$/, '');
    return this.#twoSupplies.has(node) ? !this.#unfed.has(plug) : this.plug(node) === 'on';
  }
}

function jsonOf(value: unknown): LabResponse {
  const headers = { 'content-type': 'application/json' };
  return { status: 200, statusText: 'OK', headers, body: JSON.stringify(value) };
}

/** Whether the runner is dead. A function, since the runner may die between two calls. */
function isDead(runner: Runner | undefined): boolean {
  return runner?.dead ?? false;
}

function splitField(field: string): [string, string] {
  const equals = field.indexOf('=');
  return [field.slice(0, equals), field.slice(equals + 1)];
}

/** `POST /nodes/pve2/lxc vmid=1000101 restore=1 …`: the text that the patterns of traps and expectations match. */
export function nameOf({ method, path, body }: LabRequest): string {
  const form = new URLSearchParams(body);
  form.delete('description');
  const fields = [...form].map(([key, value]) => `${key}=${value}`).join(' ');
  return `${method} ${path.replace('/api2/json', '')}${fields === '' ? '' : ` ${fields}`}`;
}
