/** ProxWarden as its user operates it: the command line and the inventory file. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import * as z from 'zod';
import type { Cluster } from './cluster.ts';
import type { Devices, Notification } from './devices.ts';
import type { Answers, Driver, Process, Result, Site } from './driver.ts';
import { BOOT_SECONDS } from './guest.ts';
import { assertNoSplitBrain, type Patience } from './wait.ts';

/** Whether ProxWarden has only its API token, or also a root shell on the nodes. */
export const ACCESSES = ['token', 'shell'] as const;
export type Access = (typeof ACCESSES)[number];

/** Inventory keys by their path, such as `{ 'defaults.failover.auto': false }`. `undefined` removes a key. */
export type Settings = Readonly<Record<string, unknown>>;

/** Without spaces in its words, a command line can be one string. */
type CommandLine = string | readonly string[];

export interface RunOptions {
  /** The accepted exit codes. Default: 0. */
  readonly exit?: number | readonly number[] | 'any';
  /** Runs the command at a terminal. */
  readonly answers?: Answers;
}

/** The cluster's name in the inventory. */
export const CLUSTER = 'suite';

/** Shortens the waits of a failover, to keep real runs short. */
export const IMPATIENT: Settings = {
  'defaults.interval': '5s',
  'defaults.failureThreshold': 2,
  'defaults.recoveryThreshold': 1,
  'defaults.nodeGrace': '10s',
  'defaults.serviceGrace': '30s',
  'defaults.failover.cooldown': '10s',
  'defaults.failover.maxPerDay': 20,
  'limits.failoversPerHour': 20,
};

export class ProxWarden {
  readonly #driver: Driver;
  readonly #cluster: Cluster;
  readonly #access: Access;

  constructor(driver: Driver, cluster: Cluster, access: Access) {
    this.#driver = driver;
    this.#cluster = cluster;
    this.#access = access;
  }

  /** The notifications that were sent, oldest first. */
  get notifications(): readonly Notification[] {
    return this.#driver.devices.notifications;
  }

  get ntfy(): Devices['ntfy'] {
    return this.#driver.devices.ntfy;
  }

  get ntfyUrl(): string {
    return `${this.#driver.devicesUrl}/ntfy`;
  }

  /** The home directory and the transcript, for commands that this class does not start. */
  get terminal(): { readonly directory: string; readonly log: (text: string) => void } {
    return { directory: this.#driver.directory, log: (text) => this.#driver.log(text) };
  }

  get inventoryDirectory(): string {
    return join(this.#driver.directory, 'inventory');
  }

  get stateDirectory(): string {
    return join(this.#driver.directory, 'state');
  }

  /** `init` must be told this, since its default is in /etc. */
  get tokenFile(): string {
    return join(this.#driver.directory, 'token');
  }

  /** Starts a command in the background. */
  start(line: CommandLine, answers?: Answers): Process {
    const words = typeof line === 'string' ? line.split(' ') : line;
    const places = ['--inventory', this.inventoryDirectory, '--state', this.stateDirectory];
    this.#driver.log(`$ proxwarden ${words.join(' ')}`);
    return this.#driver.start([...words, ...places], answers);
  }

  /** Runs a command to its end and asserts its exit code. */
  async run(line: CommandLine, { exit = 0, answers }: RunOptions = {}): Promise<Result> {
    const result = await this.start(line, answers).ended;
    assertNoSplitBrain(this.#driver);
    if (exit !== 'any' && ![exit].flat().some((code) => code === result.code))
      assert.fail(`proxwarden ${[line].flat().join(' ')} exited with ${result.code}:\n${result.output}`);
    return result;
  }

  /** Runs a command with `--json` and parses its result. */
  async json<T>(line: string, schema: z.ZodType<T>, options?: RunOptions): Promise<T> {
    return schema.parse(JSON.parse((await this.run(`${line} --json`, options)).stdout));
  }

  /** Runs `check-and-failover` repeatedly, as the timer does, until `condition` holds after a run. Returns that run. */
  async pollUntil(
    what: string,
    condition: (run: Result) => unknown,
    { seconds = 300, everySeconds = 3 }: Patience = {},
  ): Promise<Result> {
    const { clock } = this.#driver;
    const deadline = clock.now() + seconds * 1000;
    for (;;) {
      const run = await this.run('check-and-failover', { exit: 'any' });
      if (await condition(run)) return run;
      if (clock.now() >= deadline) assert.fail(`polled for ${seconds} s until ${what}:\n${run.output}`);
      await clock.sleep(everySeconds * 1000);
    }
  }

  /** Powers a fenced node on, and polls until its guests need no autostart block. */
  async bringBack(node: string): Promise<void> {
    await this.run(`fence on ${node} --yes ${node}`);
    await this.#cluster.untilOnline();
    await this.pollUntil(
      'no HA entry is left',
      async ({ code }) =>
        code === 0 && (await this.#cluster.column('/cluster/ha/resources', 'sid')).length === 0,
    );
  }

  /** Runs `init` with root's password. It protects the guests that exist now. */
  init(...flags: string[]): Promise<Result> {
    return this.#init(this.#driver.site.nodes[0], CLUSTER, this.tokenFile, flags);
  }

  /** Runs `init` for each stand-alone node. Each is a cluster with the node's name. */
  async initStandalone(): Promise<void> {
    const { nodes } = this.#driver.site;
    for (const node of nodes) await this.#init(node, node.name, `${this.tokenFile}-${node.name}`, []);
  }

  async #init(
    first: Site['nodes'][number] | undefined,
    cluster: string,
    tokenFile: string,
    flags: readonly string[],
  ): Promise<Result> {
    const { site } = this.#driver;
    const nodes = z.array(z.object({ node: z.string(), ssl_fingerprint: z.string().optional() }));
    const listed = (await this.#cluster.get('/nodes', nodes, first?.name)).find(
      ({ node }) => node === first?.name,
    );
    const options = {
      cluster,
      endpoint: `https://${first?.address ?? ''}:8006`,
      fingerprint: listed?.ssl_fingerprint ?? '',
      'password-file': site.passwordFile,
      'token-file': tokenFile,
      'backup-storage': site.storage.backup,
      'restore-storage': site.storage.local,
    };
    return this.run([
      'init',
      ...Object.entries(options).flatMap(([key, value]) => [`--${key}`, value]),
      ...flags,
    ]);
  }

  /** Edits the inventory that `init` wrote. */
  configure(settings: Settings, cluster = CLUSTER): void {
    const file = join(this.inventoryDirectory, `${cluster}.yaml`);
    const document = parseDocument(readFileSync(file, 'utf8'));
    for (const [path, value] of Object.entries(settings))
      if (value === undefined) document.deleteIn(path.split('.'));
      else document.setIn(path.split('.'), document.createNode(value));
    writeFileSync(file, document.toString());
  }

  /** The settings that a user adds after `init`: plugs, notifications, automatic failover, and the root shell if there is one. */
  async equipment(): Promise<Settings> {
    const { site, devicesUrl } = this.#driver;
    const fences = site.nodes.map(({ name }): [string, unknown] => {
      const url = `${devicesUrl}/plug/${name}`;
      const http = {
        off: `${url}?turn=off`,
        on: `${url}?turn=on`,
        status: { url, field: 'ison', off: false },
      };
      return [`nodes.${name}.fence`, [{ http }, 'manual']];
    });
    // `init` orders the targets by free memory, which varies on real nodes.
    const targets = (await this.#cluster.guests()).map(({ name, node: home }): [string, unknown] => [
      `guests.${name}.nodes`,
      [...site.nodes.map((node) => node.name).filter((node) => node !== home), home],
    ]);
    const hasShell = this.#access === 'shell';
    return {
      ...Object.fromEntries([...fences, ...targets]),
      canaries: [`tcp:${new URL(devicesUrl).host}`],
      notify: { to: [{ webhook: `${devicesUrl}/notify` }] },
      'defaults.failover.auto': true,
      ...(hasShell ? { shell: await this.#driver.grantShell() } : {}),
      ...(hasShell && site.topology === 'two' ? { lowerVotes: 'after-fence' } : {}),
    };
  }

  /** The usual start of a sequence: `init`, the equipment, short graces and `settings`, a backup of each guest, and a healthy poll. */
  async setUp(settings: Settings = {}): Promise<void> {
    await this.init();
    const hasVm = (await this.#cluster.guests()).some(({ type }) => type === 'qemu');
    const slowBoot = hasVm ? { 'defaults.failover.verify': `${BOOT_SECONDS.vm}s` } : {};
    this.configure({ ...(await this.equipment()), ...IMPATIENT, ...slowBoot, ...settings });
    await this.run('backup');
    await this.pollUntil('all guests are healthy', ({ code }) => code === 0);
  }
}
