/** The stage of a scenario: a lab with one or two runners, on virtual time. */

import { setMaxListeners } from 'node:events';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { macOf } from '../../../lib/lab/build.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import type { State } from '../../../lib/model/state/state.ts';
import { forgetSecrets } from '../../../lib/util/redact.ts';
import { scratchFolder } from '../../scratch.ts';
import { watchFiles } from './files.ts';
import { countingHex } from './hex.ts';
import { Labs } from './labs.ts';
import { Links } from './links.ts';
import { Log } from './log.ts';
import { runtimeOf, type Surroundings } from './machine.ts';
import { SimulatedNtfy } from './ntfy.ts';
import { personAt } from './people.ts';
import type { Network } from './prober.ts';
import { here, type Program } from './programs.ts';
import { topologyOf } from './routes.ts';
import { Rules } from './rules.ts';
import { ON_CLUSTER, RunnerMachines } from './runner-machines.ts';
import type { Runner } from './runner.ts';
import type { Scenario } from './scenario.ts';
import { PLUGS, type StagedLab } from './staged-lab.ts';
import type { WorldFile } from './world.ts';

const MINUTE_MS = 60_000;

export class Stage implements Surroundings {
  readonly clock = new VirtualClock();
  readonly labs: Labs;
  /** The first lab. */
  readonly lab: StagedLab;
  readonly network: Network;
  readonly log: Log;
  readonly rules: Rules;
  /** Proxmox's backup jobs. */
  readonly jobs: WorldFile['jobs'];
  /** A temporary directory with the inventory and the state directories. */
  readonly folder: string;
  readonly machines: RunnerMachines;
  skewMs = 0;
  /** The runner whose state directory the next command uses. */
  who = 'a';
  /** The exit code of the last command; null: it was killed. */
  exit: number | null = null;
  lastRunner: Runner | null = null;
  /** After how many more writes or calls the next command's runner dies. */
  doom: Pick<ConstructorParameters<typeof Runner>[0], 'writesLeft' | 'callsLeft' | 'fate'> = {};
  /** The operator's answers to the next prompts. Without any, the command is non-interactive. */
  readonly answers: string[] = [];
  readonly hookCodes = new Map<string, number>();
  /** By hook: called when it runs. */
  readonly onHook = new Map<string, () => void>();
  readonly hooksRun: string[] = [];
  readonly mails: { readonly at: number; readonly subject: string; readonly text: string }[] = [];
  readonly clusterLog: string[] = [];
  readonly ntfy = new SimulatedNtfy();
  certificatesEnd: number | null = null;
  readonly hex: (bytes: number) => string;
  readonly runnerAt: string;
  readonly runnerIn: Surroundings['runnerIn'];
  bootedAt = 0;
  readonly realOwners: boolean;
  /** Runs the next commands. */
  program: Program = here;
  /** Commands run as with `--verbose`, so that the log shows operation ids and all checks. */
  verbose = true;
  #lastCron = -1;
  readonly #background: Promise<void>[] = [];
  readonly #detached: Runner[] = [];
  readonly #sprung: Promise<void>[] = [];
  readonly #scenario: Scenario | null;
  /** Aborts the last command that was started. */
  #terminal = new AbortController();

  /**
   * `realOwners`: operations belong to the real processes that carry them out. `hex`: returns random digits; by default the
   * same ones in every run, which repeat after hundreds of operations.
   */
  constructor(
    world: WorldFile,
    options: {
      inventory: string;
      scenario?: Scenario | null;
      realOwners?: boolean;
      hex?: (bytes: number) => string;
    },
  ) {
    watchFiles();
    this.hex = options.hex ?? countingHex(7);
    this.realOwners = options.realOwners ?? false;
    this.jobs = world.jobs;
    this.runnerAt = world.runnerAt;
    const host = [...world.containers, ...world.vms].find(({ name }) => name === world.runnerIn);
    this.runnerIn = host === undefined ? undefined : { name: host.name, mac: macOf(host.vmid).toUpperCase() };
    this.folder = scratchFolder('scenario');
    this.#scenario = options.scenario ?? null;
    for (const [path, text] of this.#scenario?.files ?? []) {
      if (!path.startsWith('hooks/')) continue;
      mkdirSync(join(this.folder, 'inventory', 'hooks'), { recursive: true });
      writeFileSync(join(this.folder, 'inventory', path), text, { mode: 0o755 });
    }
    this.inventory(options.inventory);
    const nodes = new Map<string, string>();
    this.network = {
      runnerCut: false,
      outside: new Set(world.outside),
      forced: new Map(),
      responses: new Map(),
      nodes,
      onBattery: new Set(),
      links: world.onNodes && world.cluster === null ? new Links() : undefined,
      ...topologyOf(world),
    };
    this.labs = new Labs(world, { clock: this.clock, network: this.network, hex: countingHex });
    for (const lab of this.labs.all) for (const [ip, name] of lab.addresses) nodes.set(ip, name);
    this.lab = this.labs.main;
    // Only one scenario shows all gates of a failover, so that the others stay readable.
    this.log = new Log(this.folder, { gates: this.#scenario?.name === 'node-dies' });
    this.rules = new Rules({ labs: this.labs, network: this.network, clock: this.clock }, (runner) =>
      this.stateOf(runner.name),
    );
    this.machines = new RunnerMachines(world, this);
    this.ntfy.onReceived = ({ title, actions }) =>
      this.note('phone', [title, ...actions.map(({ label }) => `button: ${label}`)].join('; '));
    for (const [, lab] of this.labs.named) {
      lab.rules = this.rules;
      lab.onChange(() => this.#events());
    }
  }

  /** Writes the inventory. Several YAML documents become several files, one per cluster. `who`: only for that runner. */
  inventory(text: string, who?: string): void {
    const folder = join(this.folder, who === undefined ? 'inventory' : `inventory-${who}`);
    mkdirSync(folder, { recursive: true });
    for (const [index, part] of text.split(/^---\n/m).entries())
      writeFileSync(join(folder, index === 0 ? 'home.yaml' : `other-${index}.yaml`), part);
  }

  #events(): void {
    for (const [name, lab] of this.labs.named) this.log.events(lab.events, name);
  }

  /** The real path of a runner's state directory. */
  stateOf(who: string): string {
    return this.machines.stateOf(who);
  }

  state(): State {
    return this.machines.state(this.who);
  }

  note(who: string, text: string, at = this.clock.now()): void {
    this.#events();
    this.log.add(at, who, text);
  }

  /** Lets time pass until `promise` has settled. */
  run<T>(promise: Promise<T>): Promise<T> {
    return this.clock.run(promise);
  }

  /** Runs check-and-failover at the next full minute, as cron would. */
  async cron(flags: readonly string[]): Promise<void> {
    await this.#nextMinute();
    const { runnerIn } = this;
    if (runnerIn !== undefined && !this.labs.running().some(({ hostname }) => hostname === runnerIn.name))
      return this.note('then', `no poll: ${runnerIn.name} is down`);
    await this.command(['check-and-failover', ...flags]);
    if (this.exit !== null) this.rules.outdatedBoots.polled(this.#lastCron, this.labs, this.network);
  }

  /** Runs check-and-failover in the same second on those of the nodes that are on. Waits for nothing. */
  async cronOn(nodes: readonly string[], flags: readonly string[] = []): Promise<void> {
    await this.#nextMinute();
    const on = this.labs.nodes().flatMap(({ name, power }) => (power === 'on' ? [name] : []));
    for (const [index, node] of nodes.filter((name) => on.includes(name)).entries()) {
      // The previous run goes as far as its first wait. Otherwise their order would depend on how modules are loaded.
      if (index > 0) await this.clock.advance(0);
      this.who = node;
      this.background(['check-and-failover', ...flags]);
    }
  }

  async #nextMinute(): Promise<void> {
    let next = Math.ceil(this.clock.now() / MINUTE_MS) * MINUTE_MS;
    if (next <= this.#lastCron) next += MINUTE_MS;
    await this.clock.advanceTo(next);
    this.#lastCron = next;
  }

  /** Runs a command line until it ends or its runner dies. */
  async command(argv: readonly string[]): Promise<void> {
    this.#events();
    this.log.blank();
    this.log.mark();
    await this.run(this.#launch(argv, ''));
  }

  /** Runs a command with `--json`, and returns its output instead of logging it. */
  async json(argv: readonly string[]): Promise<unknown> {
    const { program } = this;
    let output = '';
    this.program = (call) => program({ ...call, io: { ...call.io, out: (text) => void (output += text) } });
    try {
      await this.command([...argv, '--json']);
    } finally {
      this.program = program;
    }
    return JSON.parse(output);
  }

  /** Runs a command line at the same time as the next steps. */
  background(argv: readonly string[]): void {
    this.#events();
    this.log.blank();
    this.log.mark();
    this.#background.push(this.#launch(argv, '&'));
  }

  /** Presses Ctrl-C at the last command that was started. */
  interrupt(): void {
    this.note('then', 'Ctrl-C');
    this.#terminal.abort(new Error('stopped by SIGINT'));
  }

  detach(argv: readonly string[], variables: Readonly<Record<string, string>>, who = this.who): void {
    this.#background.push(this.#launch(argv, '&', variables, who));
  }

  bootOf({ name }: Runner): number {
    return this.machines.bootOf(name) ?? this.bootedAt;
  }

  isAlive(pid: number): boolean {
    return this.machines.alive.has(pid);
  }

  async join(): Promise<void> {
    await this.run(Promise.all(this.#background.splice(0)));
  }

  /** Ends the detached commands of earlier runs, as systemd ends everything that is left in a unit's control group. */
  endDetached(): void {
    for (const runner of this.#detached.splice(0)) runner.die();
  }

  /** `variables`: the environment of a command that an earlier run has detached. Its output is discarded. */
  async #launch(
    argv: readonly string[],
    how: string,
    variables: Readonly<Record<string, string>> | null = null,
    name = this.who,
  ): Promise<void> {
    if (this.machines.bootOf(name) === null) throw new Error(`${name} is off, and runs no command`);
    const runner = this.machines.runner(name, { command: argv.join(' '), ...this.doom });
    this.doom = {};
    runner.onJournal = (present, replacement) => this.rules.journal(present, replacement);
    this.lastRunner = runner;
    this.machines.alive.set(runner.pid, runner);
    const prefix = name === 'a' ? '' : `${name}:`;
    if (variables !== null) this.#detached.push(runner);
    const say = (who: string, text: string): void => {
      if (variables !== null && who !== '$') return;
      if (!runner.dead) this.note(`${prefix}${who}`, text, runner.now());
    };
    say('$', `proxwarden ${argv.join(' ')}${how === '' ? '' : ` ${how}`}`);
    const state = runner.machine === null ? this.stateOf(name) : ON_CLUSTER;
    const own = join(this.folder, `inventory-${name}`);
    const places = ['--inventory', existsSync(own) ? own : join(this.folder, 'inventory'), '--state', state];
    const { clock, labs } = this;
    const { signal } = (this.#terminal = new AbortController());
    // Every pending request and probe listens to the signal.
    setMaxListeners(0, signal);
    const code = await this.program({
      argv: [...argv, ...places],
      cwd: this.folder,
      runner,
      runtime: runtimeOf(this, runner, say, variables ?? {}),
      io: {
        out: (text) => say('out', text),
        err: (text) => say('err', text),
        tty: false,
        columns: 1000,
        verbose: this.verbose,
      },
      asker: this.answers.length === 0 ? undefined : () => personAt(this.answers, say),
      signal,
      clock,
      serve: (to, origin, request) =>
        labs.serve(to === 'api' ? labs.nodeAt(new URL(origin).hostname) : PLUGS, request, runner),
    });
    if (runner.heldUp && !runner.dead) await runner.free();
    this.machines.alive.delete(runner.pid);
    this.exit = code;
    this.note(`${prefix}exit`, code === null ? 'killed' : String(code));
  }

  /** Does something after `ms`, whatever is being done then. */
  later(ms: number, what: () => Promise<void>): void {
    this.clock.sleep(ms).then(
      () => this.sprung(what()),
      () => undefined,
    );
  }

  /** Adds an event that was triggered and may still be going on. */
  sprung(what: Promise<void>): void {
    this.#sprung.push(what);
  }

  async settled(): Promise<void> {
    await Promise.all(this.#sprung.splice(0));
  }

  /** Checks the invariants, after every step. */
  check(): void {
    this.#events();
    this.rules.check(this.log.text());
  }

  finish(): string {
    this.#events();
    return this.log.text();
  }

  /** The volid of the n-th newest backup of a vmid; 1 is the newest. */
  backup(vmid: number, n: number): string {
    const found = this.lab.status().backups.filter((b) => b.vmid === vmid);
    return found.toSorted((a, b) => b.at - a.at)[n - 1]?.volid ?? 'none';
  }

  get scenario(): Scenario {
    if (this.#scenario === null) throw new Error('this stage has no scenario');
    return this.#scenario;
  }

  close(): void {
    for (const lab of this.labs.all) lab.close();
    this.machines.clusterFs?.close();
    forgetSecrets();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
