/** Runs sequences against a fresh lab on the virtual clock. ProxWarden runs in this process, as it does in scenarios. */

import { setMaxListeners } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Prompter } from '../../lib/cli/terminal/prompt.ts';
import { labDispatcher } from '../../lib/lab/dispatcher.ts';
import type { WorldSpec } from '../../lib/lab/spec.ts';
import { LabUnreachable, type LabRequest, type LabResponse } from '../../lib/lab/types.ts';
import { VirtualClock } from '../../lib/lab/virtual-clock.ts';
import { scratchFolder } from '../scratch.ts';
import { watchFiles } from '../support/harness/files.ts';
import { countingHex } from '../support/harness/hex.ts';
import { Labs } from '../support/harness/labs.ts';
import { runtimeOf, type Surroundings } from '../support/harness/machine.ts';
import type { Network } from '../support/harness/prober.ts';
import { here } from '../support/harness/programs.ts';
import { Runner } from '../support/harness/runner.ts';
import { ipOfNode, WorldFile, worldOf } from '../support/harness/world.ts';
import { baseOf, withStorages, type Combination } from './combination.ts';
import { Devices } from './devices.ts';
import type { Answers, Driver, InLab, Process, Site, Topology } from './driver.ts';
import { Observer, type Copy } from './observer.ts';

const DEVICES = '10.0.0.5:8080';
/** It is stored in a file, so it can't be one of the marked secrets. */
const PASSWORD = 'password of the lab';
/** The certificate that the harness shows for every node. */
const FINGERPRINT = Array<string>(32).fill('AB').join(':');
const YEAR_MS = 365 * 86_400_000;

/** The lab's site, apart from its nodes. */
export const LAB_SITE = {
  storage: { local: 'local', backup: 'nas', shared: 'nas' },
  combinations: [
    { guest: 'container', storage: 'local-zfs', backup: 'pbs' },
    { guest: 'vm', storage: 'local-lvm', backup: 'pbs' },
    { guest: 'vm', storage: 'local', backup: 'nas' },
  ],
} as const satisfies Partial<Site>;

const VM_IMAGE = {
  volid: 'nas:8000/base-8000-disk-0.qcow2',
  storage: 'nas',
  node: null,
  vmid: 8000,
  sizeMiB: 16,
  ctime: 0,
  content: { identity: 'image', services: [], usedMiB: 5, system: { agent: true } },
};

/** A fresh installation: only root exists. */
const freshSpec: typeof worldOf = (file, net): WorldSpec => {
  const spec = worldOf(file, net);
  return {
    ...spec,
    nodes: spec.nodes.map((node) => ({ ...node, fingerprint: FINGERPRINT })),
    tokens: [],
    users: [{ id: 'root@pam', password: PASSWORD, privileges: { '/': ['*'] } }],
    // The lab's template has 5 MiB, so a backup or restore takes seconds, as on real nodes.
    throughputMiB: 2,
  };
};

export class LabDriver implements Driver {
  readonly isReal = false;
  readonly clock = new VirtualClock();
  readonly directory = scratchFolder('sequence');
  readonly observer = new Observer(this.clock);
  readonly devicesUrl = `http://${DEVICES}`;
  readonly transcript: string[] = [];
  readonly site: Site;
  readonly devices: Devices;
  readonly dispatcher: Driver['dispatcher'];
  readonly #labs: Labs;
  readonly #surroundings: Surroundings;
  readonly #runners = new Map<number, Runner>();
  readonly #start = this.clock.now();
  /** For the nodes that are on. */
  readonly #bootedAt = new Map<string, number>();
  #pid = 1000;
  #isClosed = false;
  readonly #loggedEvents = new Map<string, number>();

  constructor(topology: Topology, combination: Combination = baseOf(LAB_SITE), runsOnNodes = false) {
    watchFiles();
    const { clock } = this;
    const names = topology === 'three' ? ['pve1', 'pve2', 'pve3'] : ['pve1', 'pve2'];
    const isStandalone = topology === 'standalone';
    const site: Site = {
      ...LAB_SITE,
      topology,
      nodes: names.map((name, index) => ({
        name,
        address: isStandalone ? ipOfNode(0, index) : ipOfNode(index),
      })),
      passwordFile: join(this.directory, 'password'),
      vm: { image: VM_IMAGE.volid, params: {} },
      template: 'nas:vztmpl/alpine-3.19-default_20240207_amd64.tar.zst',
      diskGiB: 0.125,
      bridge: 'vmbr0',
      guestAddresses: [1, 2, 3, 4, 5, 6].map((n) => `10.0.0.10${n}/24`),
    };
    // The lab has only the storages that this combination needs.
    this.site = withStorages({ ...site, combinations: [] }, combination);
    writeFileSync(this.site.passwordFile, PASSWORD, { mode: 0o600 });
    const content = [...(runsOnNodes ? [] : ['backup']), 'vztmpl', 'rootdir', 'images'];
    const nas = { id: 'nas', content, shared: true };
    const storages = [
      ...(runsOnNodes ? site.nodes : []).map(({ name, address }) => {
        return { id: `pbs-${name}`, type: 'pbs', content: ['backup'], export: name, server: address };
      }),
      { id: 'local', content: ['rootdir', 'images'] },
      { id: 'local-lvm', type: 'lvmthin', content: ['rootdir', 'images'] },
      isStandalone ? { ...nas, export: 'nas' } : nas,
      ...[
        { id: 'local-zfs', type: 'zfspool', content: ['rootdir', 'images'], sparse: true },
        { id: 'pbs', type: 'pbs', content: ['backup'], shared: true },
      ].filter(({ id }) => id === combination.storage || id === combination.backup),
    ];
    const [first, second] = names.map((name) => ({ cluster: null, nodes: [name], storages }));
    const world = WorldFile.parse(
      isStandalone
        ? { ...first, others: { second } }
        : {
            nodes: names,
            qdevice: topology === 'two-qdevice',
            storages,
            scheduler: combination.backup === 'pbs',
          },
    );
    const network: Network = {
      runnerCut: false,
      outside: new Set([DEVICES]),
      forced: new Map(),
      nodes: new Map(this.site.nodes.map(({ name, address }) => [address, name])),
    };
    const labs = new Labs(world, { clock, network, hex: countingHex, specOf: freshSpec });
    this.#labs = labs;
    if (combination.guest === 'vm') for (const lab of labs.all) lab.storages.addDisk(VM_IMAGE);
    this.dispatcher = labDispatcher(
      { handle: (node, ...rest) => labs.of(node).handle(node, ...rest) },
      clock,
      (origin) => labs.nodeAt(new URL(origin).hostname),
    );
    this.devices = new Devices(async (node, state) => {
      if (state === 'on') {
        this.#bootedAt.set(node, this.#bootedAt.get(node) ?? clock.now());
        return labs.of(node).revive(node);
      }
      this.#bootedAt.delete(node);
      for (const runner of this.#runners.values()) if (runner.node === node) runner.die();
      return labs.of(node).kill(node);
    });
    for (const name of names) this.#bootedAt.set(name, 0);
    this.#surroundings = {
      clock,
      labs,
      network,
      skewMs: 0,
      hookCodes: new Map(),
      hooksRun: [],
      mails: [],
      ntfy: this.devices.ntfy,
      certificatesEnd: clock.now() + YEAR_MS,
      hex: countingHex(7),
      runnerAt: world.runnerAt,
      bootOf: ({ name }) => this.#bootedAt.get(name) ?? 0,
      realOwners: false,
      isAlive: (pid) => this.#runners.has(pid),
      detach: (args, variables, who) => {
        const node = names.includes(who) ? who : null;
        this.#launch([...args, ...this.#directoryFlags(node)], undefined, variables, node);
      },
    };
    for (const lab of labs.all) lab.onChange(() => this.#observe());
    this.#observe();
  }

  async network(node: string, state: 'connect' | 'disconnect'): Promise<void> {
    if (state === 'connect') this.#labs.of(node).mendNetwork(node);
    else this.#labs.of(node).cut(node);
  }

  /** The observer reads the lab's true state, also that of a disconnected node. */
  async catchUp(): Promise<void> {}

  async root(node: string, _command: string, inLab: InLab): Promise<string> {
    const status = this.#labs.nodes().find(({ name }) => name === node);
    if (status?.power !== 'on' || status.network !== 'up') throw new Error(`ssh does not reach ${node}`);
    const output: unknown = await inLab(this.#labs.of(node));
    return typeof output === 'string' ? output : '';
  }

  async grantShell(): Promise<object> {
    return { ssh: { user: 'root' } };
  }

  start(args: readonly string[], answers?: Answers): Process {
    return this.#launch(args, answers, {});
  }

  startOn(node: string, args: readonly string[], answers?: Answers): Process {
    if (this.#bootedAt.has(node))
      return this.#launch([...args, ...this.#directoryFlags(node)], answers, {}, node);
    return {
      ended: Promise.resolve({ code: null, stdout: '', output: '' }),
      output: () => '',
      kill: () => undefined,
    };
  }

  upload(): Promise<void> {
    return Promise.reject(new Error('the nodes of the lab have no files'));
  }

  #directoryFlags(node: string | null): string[] {
    const state = node === null ? 'state' : `state-${node}`;
    return ['--inventory', join(this.directory, 'inventory'), '--state', join(this.directory, state)];
  }

  async writePage({ node, vmid }: Copy, host: string, body: string): Promise<void> {
    this.#labs.of(node).install(node, vmid, [{ kind: 'http', host, port: 80, body }]);
  }

  async startCounter(copy: Copy, address: string): Promise<void> {
    const isRunning = (): boolean =>
      this.#labs.running().some(({ node, vmid }) => node === copy.node && vmid === copy.vmid);
    const count = async (): Promise<void> => {
      for (let n = 1; !this.#isClosed && isRunning(); n += 1) {
        await this.writePage(copy, address, `${n}`);
        await this.clock.sleep(1000);
      }
    };
    void count();
  }

  async readPage(address: string): Promise<string | null> {
    const services = this.#labs.running().flatMap((copy) => copy.services);
    return services.find(({ host, up }) => host === address && up)?.body ?? null;
  }

  log(text: string): void {
    const add = (at: number, line: string): number =>
      this.transcript.push(`${((at - this.#start) / 1000).toFixed(1).padStart(7)}  ${line}`);
    for (const [name, { events }] of this.#labs.named) {
      for (const event of events.slice(this.#loggedEvents.get(name))) add(event.at, `${name}: ${event.text}`);
      this.#loggedEvents.set(name, events.length);
    }
    add(this.clock.now(), text);
  }

  close(): void {
    this.#isClosed = true;
    for (const runner of this.#runners.values()) runner.die();
    for (const lab of this.#labs.all) lab.close();
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** Reports the lab's true state. The second round confirms an overlap, however short it is. */
  #observe(): void {
    const copies = this.#labs.all
      .flatMap(({ checker }) => checker.connected)
      .map(({ node, vmid, word, hostname, identity }): Copy => {
        return { node, vmid, kind: word === 'VM' ? 'vm' : 'container', name: hostname, macs: [identity] };
      });
    for (const { name } of [...this.site.nodes, ...this.site.nodes])
      this.observer.report(
        name,
        copies.filter(({ node }) => node === name),
      );
  }

  #launch(
    argv: readonly string[],
    answers: Answers | undefined,
    env: Record<string, string>,
    node: string | null = null,
  ): Process {
    const { clock, devices } = this;
    const runner = new Runner({
      name: node ?? 'a',
      standalone: node,
      pid: ++this.#pid,
      command: argv.join(' '),
      clock,
    });
    this.#runners.set(runner.pid, runner);
    let [stdout, output] = ['', ''];
    const print = (text: string): void => {
      if (runner.dead) return;
      output += `${text}\n`;
      this.log(`  ${text}`);
    };
    const handle = async (_node: string, { path, body }: LabRequest): Promise<LabResponse> => {
      if (runner.dead) await runner.alive(Promise.resolve());
      if (node !== null && this.observer.isDisconnected(node)) throw new LabUnreachable(DEVICES, 'timeout');
      return { status: 200, statusText: 'OK', headers: {}, body: await devices.handle(path, body) };
    };
    const { signal } = new AbortController();
    setMaxListeners(0, signal);
    const ended = here({
      argv,
      cwd: this.directory,
      runner,
      runtime: {
        ...runtimeOf(this.#surroundings, runner, (_who, text) => print(text), env),
        httpDispatcher: async () => labDispatcher({ handle }, clock, () => 'devices'),
      },
      io: {
        out: (text) => {
          stdout += `${text}\n`;
          print(text);
        },
        err: print,
        tty: false,
        columns: 1000,
      },
      asker: answers === undefined ? undefined : () => askerOf(answers, print),
      signal,
      clock,
      serve: () => Promise.reject(new Error('only separate processes need this')),
    }).then((code) => {
      this.#runners.delete(runner.pid);
      this.log(`  exit ${code}`);
      return { code, stdout, output };
    });
    return { ended, output: () => output, kill: () => runner.die() };
  }
}

function askerOf(answers: Answers, print: (text: string) => void): Prompter {
  const ask = async (question: string, fallback = ''): Promise<string> => {
    print(question);
    const reply = answers.find(([pattern]) => pattern.test(question))?.[1];
    if (reply === undefined) throw new Error(`the sequence has no answer to: ${question}`);
    return reply === '' ? fallback : reply;
  };
  return { ask, secret: ask, confirm: async (question) => (await ask(question)) === 'yes' };
}
