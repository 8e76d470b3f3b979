/**
 * Runs the built command as real processes, against a lab on loopback that runs in the test's process. All output is
 * checked: it never contains a secret, a stack trace or an escape sequence.
 */

import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { labUp, type RunningLab } from '../../../lib/lab/control/control.ts';
import { exampleInventory } from '../../../lib/lab/control/example-inventory.ts';
import { EXAMPLE_TOKEN_ID, examplePorts } from '../../../lib/lab/control/example.ts';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import { FailedError } from '../../../lib/util/errors.ts';
import { tokenSecret } from '../../secrets.ts';
import { freePort } from '../lab/sockets.ts';
import { PROXWARDEN_BIN } from '../switches.ts';

/** `npm run build` writes the command there. The variable names another build to test. */
export const COMMAND = resolve(PROXWARDEN_BIN ?? 'dist/proxwarden.js');

/** Like node:test's TestContext, or the argument of a suite's `before`. */
export interface Ends {
  after(end: () => Promise<void> | void): void;
}

export interface Ran {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly ms: number;
}

export interface Options {
  /** The program; default: COMMAND. */
  readonly bin?: string;
  readonly cwd?: string | undefined;
  /** Variables for an environment that has none of ProxWarden's; undefined removes one. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Called with the process as soon as it runs. */
  readonly meanwhile?: ((child: ChildProcess) => Promise<void> | void) | undefined;
  /** After this time the process is killed; default: a minute. */
  readonly limitMs?: number;
}

/** Gives a command the same monitors as these tests: scripts/dev/preload/leaks.ts and loopback.ts. */
export const WATCHED: Readonly<Record<string, string>> = Object.fromEntries(
  ['NODE_OPTIONS', 'PROXWARDEN_LEAKS', 'PROXWARDEN_BEYOND'].flatMap((name) => {
    const value = process.env[name];
    return value === undefined ? [] : [[name, value]];
  }),
);

/** A scheduled run links its state in the home directory, which must not be the real one. */
export const NO_HOME = '/nonexistent';

/** No process may print these. */
const secrets = new Set<string>();

export function keepSecret(secret: string): void {
  secrets.add(secret);
}

/** The time that a command gets. A wait for one of its effects must not end sooner. */
const COMMAND_MS = 60_000;

/** Runs the command to completion. */
export async function proxwarden(words: readonly string[], options: Options = {}): Promise<Ran> {
  const begun = performance.now();
  const child = spawn(process.execPath, [options.bin ?? COMMAND, ...words], {
    cwd: options.cwd ?? tmpdir(),
    env: { PATH: process.env['PATH'], HOME: NO_HOME, ...WATCHED, ...options.env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const limit = setTimeout(() => child.kill('SIGKILL'), options.limitMs ?? COMMAND_MS);
  let [stdout, stderr] = ['', ''];
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  const closed = once(child, 'close');
  try {
    await options.meanwhile?.(child);
  } catch (error) {
    child.kill('SIGKILL');
    throw error;
  } finally {
    await closed;
    clearTimeout(limit);
  }
  const ran = {
    code: child.exitCode,
    signal: child.signalCode,
    stdout,
    stderr,
    ms: performance.now() - begun,
  };
  assertClean(words, ran);
  return ran;
}

/** Matches UTF-8 that was decoded as Latin-1: `â\u0080\u0093` for a dash. */
export const GARBLED = /[\u00c2-\u00f4][\u0080-\u00bf]/;

export function assertClean(words: readonly string[], { stdout, stderr }: Ran): void {
  const all = stdout + stderr;
  const said = `\`proxwarden ${words.join(' ')}\` printed:\n${all}`;
  for (const secret of secrets) assert.ok(!all.includes(secret), `a secret is in what ${said}`);
  assert.doesNotMatch(all, /^\s+at .+[:(]\d+/m, `a stack trace: ${said}`);
  assert.doesNotMatch(
    all,
    /this is a bug|UnhandledPromise|ExceptionWarning|LeakWarning|ExceededWarning/,
    said,
  );
  assert.doesNotMatch(all, GARBLED, `garbled letters: ${said}`);
  // oxlint-disable-next-line no-control-regex
  assert.doesNotMatch(all, /\u001b/, `an escape sequence: ${said}`);
}

export interface Stage {
  readonly folder: string;
  /** The inventory directory. */
  readonly dir: string;
  readonly state: string;
  readonly portBase: number;
  readonly lab: RunningLab['lab'];
  readonly secret: string;
  /** Runs a command with --inventory and --state of this stage. */
  run(...words: string[]): Promise<Ran>;
  runWith(options: Options, ...words: string[]): Promise<Ran>;
  /** Another inventory directory beside this one, with home.yaml changed by `edit`. */
  inventory(name: string, edit: (yaml: string) => string): string;
  /** Kills a node, and waits until the others report it offline. */
  nodeDies(node: string): Promise<void>;
  /** Powers a node on, and waits for its API and its autostarts. */
  nodeReturns(node: string): Promise<void>;
  /** Names of the containers with running copies, once for each copy. */
  running(): string[];
}

export interface StageOptions {
  /** How a command is run. Default: in a separate process. */
  readonly command?: typeof proxwarden;
  readonly speed?: number;
  /** Changes the example's inventory. */
  readonly edit?: (yaml: string) => string;
  /** The state directory; default: a new one. */
  readonly state?: string;
  /** Changes the example's world. */
  readonly world?: (example: WorldSpec) => WorldSpec;
}

/** Opens the example's lab, which is fast here. One failure is enough, and there is no cooldown. */
export async function openStage(t: Ends, options: StageOptions = {}): Promise<Stage> {
  assert.ok(existsSync(COMMAND), `${COMMAND} is missing: npm run build`);
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-e2e-'));
  const dir = join(folder, 'inventory');
  const state = options.state ?? join(folder, 'state');
  const speed = options.speed ?? 10;
  const edit = options.edit ?? ((yaml) => yaml);
  const yaml = (portBase: number): string => edit(quick(withoutVm(exampleInventory(portBase))));
  mkdirSync(dir);
  cpSync(join('inventory', 'example', 'hooks'), join(dir, 'hooks'), { recursive: true });
  // The lab keeps an existing token.
  const secret = tokenSecret();
  mkdirSync(join(dir, '.lab'), { mode: 0o700 });
  writeFileSync(join(dir, '.lab', 'token'), `${EXAMPLE_TOKEN_ID}=${secret}\n`, { mode: 0o600 });
  const [running, portBase] = await up(dir, { ...options, speed }, yaml);
  const { lab } = running;
  keepSecret(secret);
  t.after(async () => {
    await running.close();
    assertNotIn(state, secret);
    rmSync(folder, { recursive: true, force: true });
  });
  const runWith = (extra: Options, ...words: string[]): Promise<Ran> =>
    (options.command ?? proxwarden)([...words, '--inventory', dir, '--state', state], {
      cwd: folder,
      ...extra,
    });
  return {
    folder,
    dir,
    state,
    portBase,
    lab,
    secret,
    runWith,
    run: (...words) => runWith({}, ...words),
    inventory(name, change) {
      const other = join(folder, name);
      cpSync(dir, other, { recursive: true, filter: (path) => !path.endsWith('run.json') });
      writeFileSync(join(other, 'home.yaml'), change(readFileSync(join(dir, 'home.yaml'), 'utf8')));
      return other;
    },
    async nodeDies(node) {
      const seen = lab.events.length;
      lab.kill(node);
      await until(() => lab.events.slice(seen).some((e) => e.text.includes(`node ${node}: offline`)));
    },
    async nodeReturns(node) {
      lab.revive(node);
      await until(() => lab.status().nodes.every((n) => n.api && n.quorate));
      // The first mount of each container takes 43 s.
      await sleep(60_000 / speed);
    },
    running: () =>
      lab
        .running()
        .map((copy) => copy.hostname)
        .toSorted(),
  };
}

/** Most tests use only the example's four containers. */
function withoutVm(yaml: string): string {
  return yaml.slice(0, yaml.search(/\n {2}#.*\n {2}homeassistant:\n/));
}

export function quick(yaml: string): string {
  return yaml
    .replace('interval: 10s', 'interval: 1s')
    .replace('failureThreshold: 3', 'failureThreshold: 1')
    .replace(/cooldown: \w+/, 'cooldown: 0s');
}

/** Starts the lab. If another process has taken the free base meanwhile, it tries another one. */
async function up(
  dir: string,
  { speed, world = (example) => example }: StageOptions & { readonly speed: number },
  yaml: (portBase: number) => string,
): Promise<readonly [RunningLab, number]> {
  const { api, ...others } = examplePorts(20_000);
  const offsets = [...Object.values(api), ...Object.values(others)].map((port) => port - 20_000);
  for (let attempt = 0; ; attempt += 1) {
    const portBase = await freePort(...offsets);
    writeFileSync(join(dir, 'home.yaml'), yaml(portBase));
    try {
      const running = await labUp({
        dir,
        speed,
        portBase,
        world: (example) => {
          const known = example.containers.map(({ vmid }) => vmid);
          const backups = (example.backups ?? []).filter(({ vmid }) => known.includes(vmid));
          return world({ ...example, vms: [], backups });
        },
      });
      return [running, portBase];
    } catch (error) {
      if (!(error instanceof FailedError) || attempt === 4) throw error;
    }
  }
}

export async function until(done: () => boolean, limitMs = COMMAND_MS): Promise<void> {
  const end = performance.now() + limitMs;
  while (!done()) {
    assert.ok(performance.now() < end, 'timed out waiting for the condition');
    await sleep(10);
  }
}

function assertNotIn(folder: string, secret: string): void {
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    assert.ok(!readFileSync(path, 'utf8').includes(secret), `the secret is in ${path}`);
  }
}

/** Asserts how a run ended: its code, that stderr is one line (and hints) that matches, and that stdout is empty. */
export function assertRefused(ran: Ran, code: number, says: RegExp): void {
  const said = told(ran);
  assert.equal(ran.code, code, said);
  assert.match(ran.stderr, says, said);
  assert.equal(ran.stdout, '', said);
  const lines = ran.stderr.trimEnd().split('\n');
  assert.equal(lines.filter((line) => !line.startsWith('  → ')).length, 1, `not one line: ${said}`);
  assert.match(lines[0] ?? '', /^proxwarden: /, said);
}

/** How a run ended, for the message of an assertion. */
export function told(ran: Ran): string {
  return `exit ${ran.code}:\n${ran.stdout}${ran.stderr}`;
}

/** Asserts that the cluster is unchanged: the example's four containers are on their home nodes, with onboot. */
export function assertUntouched({ lab }: Stage, others: readonly number[] = []): void {
  const there = lab
    .status()
    .containers.filter((c) => !others.includes(c.vmid))
    .map((c) => `${c.vmid} ${c.node} ${c.onboot}`);
  assert.deepEqual(there, ['101 pve1 true', '102 pve1 true', '103 pve2 true', '104 pve3 true']);
  assert.deepEqual(lab.violations, []);
}
