/** The usage instructions that are printed when a lab starts. */

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { labDirectory, practiceDirectory } from '../../system/lab-run-file.ts';
import { DEFAULT_PVE, type Major } from '../release.ts';
import { EXAMPLE_PASSWORD, examplePorts } from './example.ts';
import type { LabSettings } from './inventory.ts';
import { describeTopology, isPair, type Topology } from './topology.ts';

type Env = Readonly<Record<string, string | undefined>>;

/**
 * The command that the user runs to start the program. Under `npx` or `npm run`, `proxwarden` may not be on the PATH.
 */
export function programIn(env: Env): string {
  return /^(exec|run|run-script)$/.test(env['npm_command'] ?? '') ? 'npx proxwarden' : 'proxwarden';
}

export function greeting(
  { dir, portBase, shape }: LabSettings,
  {
    pid,
    cwd,
    env,
    pve = DEFAULT_PVE,
    holds = false,
  }: {
    readonly pid: number;
    readonly cwd: string;
    readonly env: Env;
    readonly pve?: Major;
    /** The lab runs in the foreground and occupies the terminal. */
    readonly holds?: boolean;
  },
): string {
  const { api } = examplePorts(portBase, shape);
  const endpoints = Object.values(api).map((port) => `https://127.0.0.1:${port}`);
  const tries = toTry(shape);
  const isMutual = shape.mutual === true;
  const width = Math.max(...tries.map(([command]) => command.length));
  const usage = [
    `the lab is up (pid ${pid}): ${describeTopology(shape, ` of Proxmox VE ${pve === 8 ? '8.4' : '9.1'}`)}`,
    `  API    ${endpoints.join(' ')}`,
    `  token  ${join(labDirectory(dir), 'token')}`,
    holds
      ? 'press Ctrl-C to stop the lab; to use it from another terminal, run'
      : 'to use the lab in all commands, run',
    // The lab's ssh program provides root access to the nodes.
    `  export PROXWARDEN_INVENTORY=${quoted(dir)}${isPair(shape) ? ` PATH=${quoted(join(labDirectory(dir), 'bin'))}:"$PATH"` : ''}`,
    ...(isMutual
      ? [
          'each node runs ProxWarden; choose the one on which your commands run',
          '  export PROXWARDEN_LAB_NODE=pve2',
          'then try',
        ]
      : ['then try (this inventory has automatic failover on, and no grace periods)']),
    ...tries.map(([command, what]) => `  ${programIn(env)} ${command.padEnd(width)}  ${what}`),
  ];
  if (isMutual) return usage.join('\n');
  return [
    ...usage,
    '',
    'to practice setting up your own cluster, run',
    // This makes every command that `init` suggests use the same inventory.
    `  export PROXWARDEN_INVENTORY=${near(practiceDirectory(dir), cwd)}`,
    `  ${programIn(env)} init`,
    'and enter or compare these values',
    ...forInit(dir, endpoints[0] ?? ''),
    '  add smart plugs      no',
    "to use the lab's plugs, copy the `fence:` entries afterwards from",
    `  ${near(join(dir, shape.standalone ? 'NODE.yaml' : 'home.yaml'), cwd)}`,
    'your own inventory waits 2 min after a node fails, and then only alerts unless',
    'you enable automatic failover; to keep polling that long, run',
    `  ${programIn(env)} check-and-failover --for 3m`,
  ].join('\n');
}

/** The lab-specific answers to the prompts of `init`. Lab nodes have no shell in which to inspect the certificate. */
function forInit(dir: string, endpoint: string): string[] {
  const { fingerprint256 } = new X509Certificate(readFileSync(join(labDirectory(dir), 'ca.pem')));
  return [
    `  address of a node    ${new URL(endpoint).host}`,
    // The fingerprint is split as in the prompt of `init`.
    `  its certificate      ${fingerprint256.slice(0, 48)}`,
    `                       ${fingerprint256.slice(48)}`,
    `  password of root     ${EXAMPLE_PASSWORD}`,
  ];
}

/**
 * The absolute path, quoted for a shell. A path below the current directory is shortened with `$PWD` to fit on a line.
 */
function near(path: string, cwd: string): string {
  const from = relative(cwd, path);
  return from.startsWith('..') ? quoted(path) : `"$PWD"/${quoted(from)}`;
}

function quoted(path: string): string {
  return /^[\w@%+:,./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
}

function toTry(shape: Topology): (readonly [command: string, what: string])[] {
  const { standalone, qdevice, mutual } = shape;
  if (mutual === true)
    return [
      ['check-and-failover', 'what the timer runs; all is healthy'],
      ['audit', 'show what a failure or a boot would cost'],
      ['lab kill pve1', 'crash the node with dns and web'],
      ['failover --node pve1', 'power it off, and take its guests over'],
      ['lab revive pve1', 'boot it again, which takes 15 s'],
      ['check-and-failover', 'keep its old copies stopped'],
      ['status', 'show where each guest runs now'],
      ['lab down', 'stop the lab'],
    ];
  return [
    ['doctor', 'show what would happen if a node failed'],
    ['check-and-failover', 'what the timer runs; all is healthy'],
    ...(isPair(shape) ? [['rehearse pve1', 'test its plug, so that it counts as proof'] as const] : []),
    ['lab kill pve1', 'crash the node with dns and web'],
    ...(standalone
      ? [['fence off pve1 --yes pve1', 'fence it; no other node can prove it off'] as const]
      : []),
    ['check-and-failover', 'run three times, a few seconds apart'],
    ...(qdevice ? [['lab kill qdevice', 'stop the QDevice too'] as const] : []),
    ['status', 'show where each guest runs now'],
    ['lab revive pve1', 'boot the node that has the originals'],
    ['lab down', 'stop the lab'],
  ];
}
