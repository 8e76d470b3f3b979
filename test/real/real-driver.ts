/** Runs a sequence against real nodes, with the installed package as separate processes. */

import { once } from 'node:events';
import { appendFileSync, mkdtempSync, readFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { Agent } from 'undici';
import * as z from 'zod';
import { shellQuote, sh } from '../../lib/system/sh.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { messageOf } from '../../lib/util/errors.ts';
import { Cluster } from './cluster.ts';
import type { Config } from './config.ts';
import { Devices } from './devices.ts';
import type { Answers, Driver, InLab, Process } from './driver.ts';
import { Observer, type Copy } from './observer.ts';
import { killProcessesOf, startProcess } from './processes.ts';
import { MARK } from './reset.ts';
import { Ssh } from './ssh.ts';
import { until } from './wait.ts';
import { START_RECORDER, watch } from './watch.ts';

const COMMAND_MS = 180_000;
const PAGE_MS = 1_000;

const Started = z.object({ pid: z.number() });
const Ended = z.object({
  exited: z.coerce.boolean(),
  exitcode: z.number().optional(),
  'err-data': z.string().default(''),
});

export class RealDriver implements Driver {
  readonly isReal = true;
  readonly clock = systemClock;
  readonly observer = new Observer(systemClock);
  readonly devices = new Devices((node, state) => this.#power(node, state));
  readonly site: Config;
  readonly directory: string;
  readonly transcript: string;
  devicesUrl = '';
  dispatcher = new Agent();
  readonly #program: string;
  readonly #ssh: Ssh;
  readonly #watches = new Map<string, AbortController>();
  readonly #wasDisconnected = new Set<string>();
  readonly #cluster: Cluster;
  readonly #server = createServer((incoming, response) => {
    readText(incoming)
      .then((body) => {
        if (incoming.url === '/notify') this.log(`notification: ${body}`);
        return this.devices.handle(incoming.url ?? '', body);
      })
      .then(
        (body) => response.end(body),
        (error: unknown) => response.writeHead(500).end(messageOf(error)),
      );
  });

  /** `program`: the installed command. The driver's directory starts with `prefix`. */
  constructor(config: Config, program: string, prefix: string) {
    this.site = config;
    this.#program = program;
    this.directory = mkdtempSync(prefix);
    this.transcript = `${this.directory}.log`;
    this.#ssh = new Ssh(config, this.directory);
    this.#cluster = new Cluster(this);
  }

  /** Serves the devices, powers all nodes on, and fetches the authority that signed their certificates. */
  async open(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    const address = this.#server.address();
    this.devicesUrl = `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;
    await Promise.all(
      this.site.nodes.map(({ name }) => this.network(name, 'connect').then(() => this.#power(name, 'on'))),
    );
    const ca = await Promise.all(
      this.#separateNodes().map((node) =>
        until(this, `${node} accepts ssh`, () => this.root(node, 'cat /etc/pve/pve-root-ca.pem')),
      ),
    );
    // Without pipelining each request has its own connection, so none outlives a power cut.
    this.dispatcher = new Agent({ connect: { ca }, pipelining: 0 });
  }

  /** Lets each node record its copies, for the times when it can't report them. A reset removes that. */
  async startRecorders(): Promise<void> {
    await Promise.all(this.site.nodes.map(({ name }) => this.root(name, START_RECORDER)));
  }

  close(): void {
    killProcessesOf(this.directory);
    for (const watching of this.#watches.values()) watching.abort();
    this.#server.close().closeAllConnections();
  }

  network(node: string, state: 'connect' | 'disconnect'): Promise<void> {
    if (state === 'disconnect') this.#wasDisconnected.add(node);
    return this.#command(state, node);
  }

  async catchUp(): Promise<void> {
    for (const node of this.#wasDisconnected) {
      // Only a new session reads the record.
      this.#unwatch(node);
      await this.#cluster.connect(node);
      await this.#cluster.powerOn(node);
      await until(this, `${node} reports to the observer`, () => this.observer.hasReport(node));
    }
  }

  root(node: string, command: string, _inLab?: InLab, input?: string): Promise<string> {
    return this.#ssh.run(node, command, input);
  }

  async grantShell(): Promise<object> {
    const key = join(this.directory, 'id_ed25519');
    const $ = sh({ env: { PATH: process.env['PATH'] ?? '' }, timeoutMs: COMMAND_MS });
    const { failure } = await $`test -e ${key} || ssh-keygen -q -t ed25519 -N '' -C ${MARK} -f ${key}`;
    if (failure !== null) throw new Error(`ssh-keygen: ${failure}`);
    const line = shellQuote(readFileSync(`${key}.pub`, 'utf8').trim());
    for (const node of this.#separateNodes())
      await this.root(node, `echo ${line} >>/etc/pve/priv/authorized_keys`);
    return { ssh: { key: `file:${key}`, knownHosts: this.#ssh.knownHosts } };
  }

  start(args: readonly string[], answers?: Answers): Process {
    const log = (text: string): void => this.log(text.replaceAll(/^/gm, '  '));
    return startProcess([this.#program, ...args], { directory: this.directory, answers, log });
  }

  startOn(node: string, args: readonly string[], answers?: Answers): Process {
    const log = (text: string): void => this.log(text.replaceAll(/^/gm, '  '));
    const command = `NO_COLOR=1 proxwarden ${args.map(shellQuote).join(' ')}`;
    const line = this.#ssh.commandLine(node, command, answers !== undefined);
    return startProcess(line, { directory: this.directory, answers, log });
  }

  upload(node: string, file: string, path: string): Promise<void> {
    return this.#ssh.upload(node, file, path);
  }

  writePage(copy: Copy, _address: string, text: string): Promise<void> {
    return this.#runIn(copy, this.#replacePage(shellQuote(text)));
  }

  startCounter(copy: Copy): Promise<void> {
    const loop = `n=0; while :; do n=$((n + 1)); ${this.#replacePage('$n')}; sleep 1; done`;
    return this.#runIn(copy, `setsid /bin/sh -c ${shellQuote(loop)} </dev/null >/dev/null 2>&1 &`);
  }

  readPage(address: string): Promise<string | null> {
    // undici would ignore the signal while it connects.
    const options = { agent: false, signal: AbortSignal.timeout(PAGE_MS) };
    return new Promise((resolve) => {
      get(`http://${address}/marker.txt`, options, (response) => {
        readText(response).then(
          (text) => resolve(response.statusCode === 200 ? text : null),
          () => resolve(null),
        );
      }).on('error', () => resolve(null));
    });
  }

  log(text: string): void {
    appendFileSync(this.transcript, `${new Date().toISOString().slice(11, 21)}  ${text}\n`);
  }

  /** One node for each /etc/pve, which the nodes of a cluster share. */
  #separateNodes(): string[] {
    const names = this.site.nodes.map(({ name }) => name);
    return this.site.topology === 'standalone' ? names : names.slice(0, 1);
  }

  async #power(node: string, state: 'on' | 'off'): Promise<void> {
    await this.#command(state, node);
    if (state === 'off') this.#unwatch(node);
    else if (!this.#watches.has(node)) {
      const watching = new AbortController();
      this.#watches.set(node, watching);
      // An unhandled rejection ends the run, which must not continue unobserved.
      void watch(node, this.#ssh, this.observer, watching.signal);
    }
  }

  #unwatch(node: string): void {
    this.#watches.get(node)?.abort();
    this.#watches.delete(node);
    this.observer.forget(node);
  }

  /** A shell command that replaces the page in one step, so that no backup has half of it. `text` is a shell word. */
  #replacePage(text: string): string {
    const file = shellQuote(`${this.site.webRoot}/marker.txt`);
    return `printf %s ${text} >${file}.new && chmod 644 ${file}.new && mv ${file}.new ${file} && sync -f ${file}`;
  }

  async #runIn({ node, vmid, kind }: Copy, script: string): Promise<void> {
    // Unlike `pct exec`, this also reaches a copy whose config is lost.
    if (kind === 'container')
      return void (await this.root(node, `lxc-attach -n ${vmid} -- /bin/sh -c ${shellQuote(script)}`));
    const agent = `/nodes/${node}/qemu/${vmid}/agent`;
    // The agent is silent during a boot, and refuses commands while a backup has frozen the file systems.
    const { pid } = await until(
      this,
      `the agent of VM ${vmid} responds`,
      async () =>
        Started.parse(
          await this.#cluster.begin('POST', `${agent}/exec`, { command: '/bin/sh', 'input-data': script }),
        ),
      { seconds: 600, everySeconds: 3 },
    );
    const end = await until(this, `a command ends in VM ${vmid}`, async () => {
      const status = await this.#cluster.get(`${agent}/exec-status?pid=${pid}`, Ended);
      return status.exited && status;
    });
    if (end.exitcode !== 0)
      throw new Error(`${script} in VM ${vmid}: exit ${end.exitcode} ${end['err-data']}`);
  }

  async #command(name: keyof Config['commands'], node: string): Promise<void> {
    const { commands, home, nodes } = this.site;
    if (!nodes.some((candidate) => candidate.name === node))
      throw new Error(`the config has no node ${node}`);
    this.log(`${node}: ${name}`);
    const env = Object.fromEntries(Object.entries(process.env).map(([key, value]) => [key, value ?? '']));
    const $ = sh({ env: { ...env, NODE: node }, timeoutMs: COMMAND_MS });
    const { failure } = await $`cd ${home} && sh -c ${commands[name]}`;
    if (failure !== null) throw new Error(`the command "${name}" failed for ${node}: ${failure}`);
  }
}
