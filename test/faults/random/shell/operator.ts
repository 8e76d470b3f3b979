/** An operator at a shell, in a home without scheduled runs. Each command is followed by the checks of invariant 30. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { openOperations } from '../../../../lib/state/operations.ts';
import { HOUR_MS } from '../../../../lib/util/units.ts';
import { withBlocks } from '../../../support/harness/inventory.ts';
import { Stage } from '../../../support/harness/stage.ts';
import { playOn } from '../../../support/harness/steps.ts';
import { WorldFile } from '../../../support/harness/world.ts';
import { SHOW } from '../../../support/switches.ts';
import { atTerminal, onNode } from '../default-setup/terminal.ts';

export interface Layout {
  readonly nodes?: 2 | 3;
  readonly isVm?: boolean;
  /** 100 GB instead of 2 GB. */
  readonly isLarge?: boolean;
  /** `db` also runs on pve1. */
  readonly hasDb?: boolean;
  /** Further keys of web in the world. */
  readonly web?: object;
  readonly jobs?: z.input<typeof WorldFile>['jobs'];
}

export interface Interruption {
  readonly by: 'Ctrl-C' | 'kill';
  readonly after: number;
  readonly of: 'writes' | 'calls' | 'seconds';
}

export interface Result {
  readonly command: string;
  readonly output: string;
  readonly code: number | null;
}

const Health = z.object({ containers: z.array(z.object({ container: z.string(), verdict: z.string() })) });
/** These show or refuse a busy guest. */
const SEES_OPERATIONS = /^proxwarden (status|check|history|failover|failback|cleanup)\b(?!.*--(resume|node))/;
const MAX_COMMANDS = 4;
const REPEAT = 'repeat';

/** The commands of the first advice in an output, in their order, without those of its alternatives. */
export function advisedIn({ output, command }: Result): string[] {
  const failure = output.lastIndexOf('proxwarden: ');
  const steps = /(?<=`)(?:proxwarden|pct|qm|pvecm|pvesh) [^`]+(?=`)|repeat(?= (?:your|this|the) command)/g;
  // A move or cleanup that has succeeded mentions commands for later.
  const text =
    failure === -1 ? (/^proxwarden (fail|cleanup)/.test(command) ? '' : output) : output.slice(failure);
  const alternatives = text.split(/\n|[,;] or |\. (?:If|Otherwise)\b/).map((part) => part.match(steps) ?? []);
  const first = alternatives.find((found) => found.some((step) => step !== 'proxwarden install')) ?? [];
  return first.flatMap((step) => (step === REPEAT ? command : step === 'proxwarden install' ? [] : step));
}

export class Operator {
  readonly stage: Stage;
  readonly names: readonly string[];
  readonly step: (text: string) => Promise<void>;
  /** How many commands were interrupted. */
  interruptions = 0;
  /** When a command last began that may have checked the guest. */
  readonly #polledAt = new Map<string, number>();

  constructor(stage: Stage, names: readonly string[], step: Operator['step']) {
    this.stage = stage;
    this.names = names;
    this.step = step;
  }

  /** The running copy, as `pve1/101`. */
  placeOf(name: string): string | undefined {
    const copy = this.stage.labs.running().find(({ hostname }) => hostname === name);
    return copy && `${copy.node}/${copy.vmid}`;
  }

  serves(name: string): boolean {
    const copies = this.stage.labs.running().filter(({ hostname }) => hostname === name);
    return copies.some(({ services }) => services.every(({ up }) => up));
  }

  isOn(node: string): boolean {
    return this.stage.labs.nodes().some(({ name, power }) => name === node && power === 'on');
  }

  /** No process outlives its command, so all of these wait to be resumed. */
  unfinished(): readonly { readonly id: string; readonly container: string }[] {
    return openOperations(this.stage.stateOf('a'), { clock: this.stage.clock }).running();
  }

  async health(command: string): Promise<Record<string, string>> {
    const { containers } = Health.parse(await this.stage.json(command.split(' ')));
    return Object.fromEntries(containers.map(({ container, verdict }) => [container, verdict]));
  }

  async run(command: string, interruption?: Interruption): Promise<Result> {
    if (!command.startsWith('proxwarden ')) return this.#onNode(command);
    const { stage } = this;
    const named = this.names.filter((name) => command.split(' ').includes(name));
    const concerned = named.length > 0 ? named : this.names;
    const waiting = this.unfinished().filter(({ container }) => concerned.includes(container));
    const disarm = this.#arm(interruption);
    const replies = [
      ...['pve1', 'pve2', 'pve3'].map(
        (node) => [new RegExp(`${node} powered off`), this.isOn(node) ? 'no' : 'yes'] as const,
      ),
      [/Continue\?/, 'yes'],
      [/name/, named[0] ?? ''],
      [/\?/, 'yes'],
    ] as const;
    const { output, code } = await atTerminal(stage, command.slice('proxwarden '.length), replies, () =>
      stage.clock.advance(2000),
    );
    const wasInterrupted = disarm();
    if (!/^proxwarden (status|history|decide)/.test(command))
      for (const name of concerned) this.#polledAt.set(name, stage.clock.now());
    if (!wasInterrupted && SEES_OPERATIONS.test(command))
      for (const { id, container } of waiting)
        assert.ok(
          output.includes(`\`proxwarden failover ${container} --resume ${id}\``),
          `30: no process continues ${id}, but \`${command}\` does not name the command that does`,
        );
    stage.check();
    return { command, output, code };
  }

  /** Returns a function that ends the threat, and tells whether it came true. */
  #arm(interruption: Interruption | undefined): () => boolean {
    const { stage } = this;
    let [isArmed, hasFired] = [true, false];
    const fate = (): void => {
      if (!isArmed) return;
      hasFired = true;
      this.interruptions += 1;
      if (interruption?.by === 'kill') stage.lastRunner?.die();
      else stage.interrupt();
    };
    if (interruption?.of === 'seconds') stage.later(interruption.after * 1000, () => Promise.resolve(fate()));
    else if (interruption !== undefined)
      stage.doom = { [`${interruption.of}Left`]: interruption.after, fate };
    return () => {
      isArmed = false;
      return hasFired;
    };
  }

  async #onNode(command: string): Promise<Result> {
    const { stage } = this;
    for (const line of command.split(' && ')) {
      const guest = stage.labs.containers().find(({ vmid }) => String(vmid) === line.split(' ')[2]);
      await onNode(stage, guest?.node ?? (this.isOn('pve2') ? 'pve2' : 'pve1'), line);
    }
    // The first start after a power cut is slow.
    await stage.clock.advance(60_000);
    stage.check();
    return { command, output: '', code: 0 };
  }

  /** `status` calls no guest healthy that `check` has just found otherwise, or that nothing has polled for an hour. */
  async compareHealth(names: readonly string[]): Promise<void> {
    const checked = await this.health(['check', ...names].join(' '));
    for (const name of Object.keys(checked)) this.#polledAt.set(name, this.stage.clock.now());
    const shown = await this.health('status');
    for (const name of this.names) {
      const isOld = this.stage.clock.now() - (this.#polledAt.get(name) ?? 0) > HOUR_MS;
      const seen = checked[name] ?? (isOld ? 'not polled for an hour' : 'healthy');
      assert.ok(
        shown[name] !== 'healthy' || seen === 'healthy',
        `30: ${name} is ${seen}, but shown as healthy`,
      );
      assert.ok(
        seen !== 'unhealthy' || this.stage.exit !== 0,
        `30: ${name} is unhealthy, but status succeeds`,
      );
    }
  }

  /**
   * Follows the advice of a result, and that of the commands that follow, until `isDone` or no advice is left. Returns
   * the last result. `mayRepeat`: a fault remains that an output may have asked to repair first.
   */
  async follow(first: Result, isDone: () => boolean, mayRepeat = false): Promise<Result> {
    const tried = new Set([`${first.command} ${this.#situation()}`]);
    let [result, count, total] = [first, 0, 0];
    while (!isDone()) {
      const steps = advisedIn(result);
      // `reconcile` only removes the obstacle.
      if (steps.at(-1) === 'proxwarden reconcile' && result.code === 4) steps.push(result.command);
      if (steps.length === 0) return result;
      for (const step of steps) {
        // The limit is that to a serving guest. A move may have further obstacles, which must only lead in no circle.
        if (!mayRepeat && (total += 1) <= 2 * MAX_COMMANDS && this.names.every((name) => this.serves(name)))
          count = 0;
        const key = `${step} ${this.#situation()}`;
        if (mayRepeat && (tried.has(key) || count === MAX_COMMANDS)) return result;
        assert.ok(!tried.has(key), `30: the advice leads back to \`${step}\``);
        assert.ok(
          (count += 1) <= MAX_COMMANDS,
          `30: \`${first.command}\` needs more than four further commands`,
        );
        result = await this.run(step);
        tried.add(`${step} ${this.#situation()}`);
        // An output that asks for more replaces the rest of the earlier advice.
        if (isDone() || (result.code !== 0 && !/^proxwarden (status|history|check)/.test(step))) break;
      }
    }
    return result;
  }

  /** What a command must change for its repetition to be of use. */
  #situation(): string {
    const guests = this.stage.labs
      .containers()
      .map(({ vmid, node, state, onboot }) => [vmid, node, state, onboot]);
    const errors = Object.values(this.stage.state().containers).map(({ error }) => error !== null);
    const quorum = this.stage.labs.nodes().map(({ quorate }) => quorate);
    return JSON.stringify([guests, errors, quorum, this.unfinished().map(({ id }) => id)]);
  }
}

function stageOf({ nodes: count = 3, isVm, isLarge, hasDb, web, jobs }: Layout): [Stage, string[]] {
  const nodes = ['pve1', 'pve2', 'pve3'].slice(0, count);
  const guests = ['web', ...(hasDb === true ? ['db'] : [])].map((name, n) => ({
    vmid: 101 + n,
    name,
    node: 'pve1',
    diskMiB: 2000,
    serves: [`http 10.0.0.${101 + n}:80`],
    ...(n === 0 ? { ...(isLarge === true ? { diskMiB: 100_000 } : {}), ...web } : {}),
  }));
  const world = WorldFile.parse({
    nodes,
    throughputMiB: 4000,
    storages: [
      { id: 'local', content: ['rootdir', 'images'], sizeMiB: 2e6 },
      { id: 'nas', type: 'nfs', server: '10.0.0.9', shared: true, content: ['backup'], sizeMiB: 4e6 },
    ],
    containers: guests.slice(isVm === true ? 1 : 0),
    vms: guests.slice(0, isVm === true ? 1 : 0),
    backups: guests.map(({ vmid }) => ({ vmid, age: '4h' })),
    jobs,
  });
  const entries = guests.map(
    ({ name, vmid }) =>
      `  ${name}: { vmid: ${vmid}, nodes: [${nodes.slice(1).join()}], checks: [http: 'http://10.0.0.${vmid}/'] }`,
  );
  const inventory = withBlocks(`cluster: home
api: $${count === 2 ? 'two' : 'three'}-nodes
notify:
  to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: proxwarden@example.org, to: me@example.org }]
defaults:
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local, verify: 30s }
guests:
${entries.join('\n')}
`);
  return [new Stage(world, { inventory }), guests.map(({ name }) => name)];
}

export function atShell(layout: Layout, story: (operator: Operator) => Promise<void>): Promise<void> {
  const [stage, names] = stageOf(layout);
  stage.verbose = false;
  return playOn(stage, async (step) => {
    try {
      await story(new Operator(stage, names, step));
    } finally {
      if (SHOW) console.log(stage.finish());
    }
  });
}
