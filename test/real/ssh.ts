/** The suite's own root shell on real nodes. It logs in with root's password, so the nodes need no preparation. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { shellQuote, sh } from '../../lib/system/sh.ts';
import type { Config } from './config.ts';

const COMMAND_MS = 300_000;

export class Ssh {
  /** The host keys, as first seen. */
  readonly knownHosts: string;
  readonly #nodes: Config['nodes'];
  readonly #env: Record<string, string>;

  constructor({ nodes, passwordFile }: Config, directory: string) {
    const askPass = join(directory, 'ask-pass');
    writeFileSync(askPass, `#!/bin/sh\nexec cat ${shellQuote(passwordFile)}\n`, { mode: 0o700 });
    this.knownHosts = join(directory, 'known_hosts');
    this.#nodes = nodes;
    this.#env = { PATH: process.env['PATH'] ?? '', SSH_ASKPASS: askPass, SSH_ASKPASS_REQUIRE: 'force' };
  }

  /** Returns the command's output. Rejects if it fails. `input`: a local file for its standard input. */
  async run(node: string, command: string, input = '/dev/null'): Promise<string> {
    const $ = sh({ env: this.#env, timeoutMs: COMMAND_MS });
    const { stdout, failure } = await $`ssh ${this.#arguments(node, command)} <${input}`;
    if (failure !== null) throw new Error(`${command} on ${node}: ${failure} ${stdout}`.trim());
    return stdout.trimEnd();
  }

  async upload(node: string, file: string, path: string): Promise<void> {
    const $ = sh({ env: this.#env, timeoutMs: COMMAND_MS });
    const { failure } = await $`ssh ${this.#arguments(node, `cat >${shellQuote(path)}`)} <${file}`;
    if (failure !== null) throw new Error(`copying ${file} to ${node}: ${failure}`);
  }

  /** The command line that runs `command` on the node, for a caller that starts the process itself. */
  commandLine(node: string, command: string, hasTerminal: boolean): string[] {
    const variables = Object.entries(this.#env).map(([name, value]) => `${name}=${value}`);
    const args = this.#arguments(node, command).map((word) => (hasTerminal && word === '-T' ? '-tt' : word));
    return ['env', ...variables, 'ssh', ...args];
  }

  /** Passes each line of the command's output to `onLine`, until the connection ends or `signal` aborts. */
  async stream(
    node: string,
    command: string,
    signal: AbortSignal,
    onLine: (line: string) => void,
  ): Promise<void> {
    const child = spawn('ssh', this.#arguments(node, command), {
      env: this.#env,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const kill = (): void => void child.kill('SIGKILL');
    signal.addEventListener('abort', kill);
    createInterface(child.stdout).on('line', (line) => (signal.aborted ? undefined : onLine(line)));
    await once(child, 'close');
    signal.removeEventListener('abort', kill);
  }

  #arguments(node: string, command: string): string[] {
    const address = this.#nodes.find(({ name }) => name === node)?.address;
    if (address === undefined) throw new Error(`the config has no node ${node}`);
    const options = [
      'PubkeyAuthentication=no',
      'NumberOfPasswordPrompts=1',
      'StrictHostKeyChecking=accept-new',
      `UserKnownHostsFile=${this.knownHosts}`,
      'GlobalKnownHostsFile=/dev/null',
      'ConnectTimeout=10',
      'ServerAliveInterval=5',
      'ServerAliveCountMax=4',
      'LogLevel=ERROR',
    ];
    return [
      '-F',
      '/dev/null',
      '-T',
      ...options.flatMap((option) => ['-o', option]),
      `root@${address}`,
      command,
    ];
  }
}
