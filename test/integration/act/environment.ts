/** The environment of an operation, with a lab on a virtual clock: the real client, and real state and journals on disk. */

import assert from 'node:assert/strict';
import { chmodSync, rmSync } from 'node:fs';
import type { Dispatcher } from 'undici';
import { beginOperation, executeOperation } from '../../../lib/act/failover/execute.ts';
import type { ActContext } from '../../../lib/act/operation/context.ts';
import { createOperation } from '../../../lib/act/operation/create.ts';
import { observeGuestFresh } from '../../../lib/act/operation/observe-fresh.ts';
import type { OperationOutcome } from '../../../lib/act/operation/outcome.ts';
import { SlotSignal } from '../../../lib/act/operation/slot-signal.ts';
import type { OperationContext } from '../../../lib/act/operation/steps.ts';
import { applyObservation } from '../../../lib/act/run/update-state.ts';
import { decide } from '../../../lib/decide/decide.ts';
import { labDispatcher } from '../../../lib/lab/dispatcher.ts';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import { LabUnreachable } from '../../../lib/lab/types.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import type { Decision, FailoverRequest } from '../../../lib/model/decision.ts';
import type { Event } from '../../../lib/model/events.ts';
import type { ProtectedGuest } from '../../../lib/model/inventory/inventory.ts';
import type { Operation } from '../../../lib/model/operation.ts';
import type {
  ExecRequest,
  ExecResult,
  Runtime,
  ShellRequest,
  ShellResult,
} from '../../../lib/model/runtime.ts';
import type { PveApi } from '../../../lib/pve/api.ts';
import { createPveClient } from '../../../lib/pve/client.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { openState } from '../../../lib/state/store.ts';
import { scratchFolder } from '../../scratch.ts';
import { password } from '../../secrets.ts';
import { MAC, MINUTE } from '../../support/decide/parts.ts';
import { world, type World } from '../../support/decide/world.ts';
import { probeLab, type Network } from '../../support/harness/prober.ts';
import { TOKEN, WorldFile, worldOf } from '../../support/harness/world.ts';
import { Cluster } from './cluster.ts';

/** `dns` (101) runs on pve1, and has one backup, of an hour ago. */
const { containers, ...rest } = worldOf(
  WorldFile.parse({
    pve: 8,
    containers: [{ vmid: 101, name: 'dns', node: 'pve1', serves: ['tcp 10.0.0.53:53'] }],
    backups: [{ vmid: 101, age: '1h' }],
  }),
);
export const SPEC = { ...rest, containers: containers.map((guest) => ({ ...guest, mac: MAC })) };

/** A token with all privileges, for features that the usual token cannot use. */
export const MAY_ALL = { tokens: SPEC.tokens.map((token) => ({ ...token, privileges: { '/': ['*'] } })) };

export class ActEnvironment {
  readonly clock = new VirtualClock();
  readonly pve: Cluster;
  /** The lab's world. Changes here change the lab. */
  readonly spec: WorldSpec;
  readonly network: Network;
  readonly events: Event[] = [];
  readonly execs: ExecRequest[] = [];
  readonly shells: ShellRequest[] = [];
  /** The result of a root shell command. */
  shellResult: (request: ShellRequest) => ShellResult | Promise<ShellResult> = () => ({
    kind: 'not-sent',
    why: 'no shell in this test',
  });
  /** The result of hooks. */
  execResult: ExecResult = { exitCode: 0, stdout: '', stderr: '' };
  /** Receives the calls to plugs. */
  plugs: Dispatcher | null = null;
  readonly dir: string;
  readonly context: ActContext;
  /** The client for the lab's cluster. */
  readonly api: PveApi;
  readonly world: World;

  /** `entry` and `change`: for the inventory. `lab`: for the world. */
  constructor(
    t: { after(end: () => void): unknown },
    entry: Parameters<World['entry']>[1] = {},
    change: (world: World) => unknown = () => undefined,
    lab: Partial<WorldSpec> = {},
  ) {
    const [dir, etc] = [scratchFolder('act'), scratchFolder('pve')];
    chmodSync(dir, 0o700);
    this.spec = { ...SPEC, ...lab };
    this.pve = new Cluster({ clock: this.clock, world: this.spec, dir: etc });
    t.after(() => {
      this.pve.close();
      for (const folder of [dir, etc]) rmSync(folder, { recursive: true, force: true });
    });
    const nodes = new Map(this.spec.nodes.map(({ ip, name }) => [ip, name]));
    this.network = { runnerCut: false, outside: new Set(), forced: new Map(), nodes };
    this.dir = dir;
    this.world = world().entry('dns', entry);
    change(this.world);
    let hex = 0;
    const runtime: Runtime = {
      clock: this.clock,
      env: { PLUG_PASSWORD: password('plug') },
      randomHex: (bytes) => (hex += 1).toString(16).padStart(bytes * 2, '0'),
      dispatcher: () =>
        Promise.resolve(labDispatcher(this.pve, this.clock, (origin) => new URL(origin).hostname)),
      mail: () => Promise.reject(new Error('no mail is sent here')),
      certificate: () => Promise.reject(new Error('no certificate can be seen here')),
      detach: () => Promise.reject(new Error('no process is started here')),
      console: () => Promise.reject(new Error('only init opens a console')),
      httpDispatcher: () =>
        this.plugs === null
          ? Promise.reject(new Error('no network in this test'))
          : Promise.resolve(this.plugs),
      probe: (probe, signal) =>
        probeLab(probe, { labs: [this.pve], network: this.network, clock: this.clock, signal }),
      exec: (request) => {
        this.execs.push(request);
        return Promise.resolve(this.execResult);
      },
      shell: (request) => {
        this.shells.push(request);
        return Promise.resolve(this.shellResult(request));
      },
    };
    const { inventory } = this.world;
    const { home } = inventory.clusters;
    assert.ok(home !== undefined);
    const { endpoints, tls, timeoutMs } = home;
    const credentials = { kind: 'token', token: TOKEN } as const;
    this.api = createPveClient({ cluster: 'home', endpoints, credentials, tls, timeoutMs, runtime });
    this.context = {
      runtime,
      inventory,
      apis: new Map([['home', this.api]]),
      state: openState(dir, { clock: this.clock }),
      operations: openOperations(dir, { clock: this.clock }),
      reporter: { report: (event) => void this.events.push(event), end: () => Promise.resolve() },
      slotSignal: new SlotSignal(),
      signal: undefined,
    };
  }

  get guest(): ProtectedGuest {
    return this.world.container();
  }

  /** Makes the lab's nodes execute root shell commands from now on. */
  openShells(): void {
    this.shellResult = async ({ node, order }) => {
      assert.ok(order.kind !== 'pct', 'these tests have no pct');
      try {
        return await this.pve.shell(node, order);
      } catch (error) {
        if (!(error instanceof LabUnreachable)) throw error;
        return { kind: 'not-sent', why: `ssh does not reach ${node}` };
      }
    };
  }

  /** Drives the virtual clock until `promise` settles. */
  run<T>(promise: Promise<T>): Promise<T> {
    return this.clock.run(promise);
  }

  /** Polls the guest, and records the result in the state as a run does. */
  async look(): Promise<void> {
    const observation = await this.run(observeGuestFresh(this.context, this.guest));
    await this.run(applyObservation(this.context, observation, { count: true }));
  }

  /** Polls once a minute until the guest's failures have been counted. */
  async fail(times = 3): Promise<void> {
    for (let index = 0; index < times; index += 1) {
      await this.clock.advance(MINUTE);
      await this.look();
    }
  }

  async decide(request?: Omit<FailoverRequest, 'container'>): Promise<Decision> {
    const observation = await this.run(observeGuestFresh(this.context, this.guest));
    const [decision] = decide({
      inventory: this.context.inventory,
      observation,
      state: this.context.state.read(),
      now: this.clock.now(),
      busy: new Map(),
      pendingCopies: [],
      request: request === undefined ? undefined : { ...request, container: 'dns' },
    });
    if (decision === undefined) throw new Error('no decision');
    return decision;
  }

  /** Decides, and executes the decision. Throws if there is nothing to do. */
  async act(
    request?: Omit<FailoverRequest, 'container'>,
  ): Promise<{ op: Operation; outcome: OperationOutcome }> {
    const decision = await this.decide(request);
    if (decision.kind === 'blocked' || decision.kind === 'wait' || decision.kind === 'none')
      throw new Error(`${decision.kind}: ${decision.why}`);
    const op = await this.run(beginOperation(this.context, { guest: this.guest, decision }));
    return { op, outcome: await this.run(executeOperation(this.context, op)) };
  }

  /** An operation of `dns`, for tests of single steps. */
  operation(data: Partial<Operation['data']> = {}): OperationContext {
    const given = { kind: 'failover', reason: 'a test', action: null, data } as const;
    return {
      ...this.context,
      op: createOperation(this.context, this.guest, given),
      guest: this.guest,
    };
  }

  /** The journal as it is on disk. */
  journal(id: string): Operation {
    return this.context.operations.load(id);
  }
}
