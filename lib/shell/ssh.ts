/**
 * Opens a root shell on a node, locally or by ssh, through zx. It never asks for input, and never trusts an unknown
 * host key. It runs the scripts of scripts.ts.
 */

import { hostname } from 'node:os';
import type { ShellConfig } from '../model/inventory/inventory.ts';
import type { ShellRequest, ShellResult } from '../model/runtime.ts';
import { shellQuote, sh, type CommandResult } from '../system/sh.ts';
import { errnoOf } from '../util/errors.ts';
import { readRegularFile } from '../util/read-file.ts';
import { plainText } from '../util/text.ts';
import { formatDuration } from '../util/units.ts';
import { scriptOf } from './scripts.ts';

const CONNECT_SECONDS = 10;
const TIMEOUT_MS = 60_000;

interface ShellOptions {
  /** The PATH that is searched for ssh. */
  readonly path: string;
  /** The mount point of the cluster file system on the nodes. */
  readonly pmxcfs?: string;
  /** The time limit of a command. Default: one minute. */
  readonly timeoutMs?: number;
  /** The user of this process. Default: root. */
  readonly uid?: number | undefined;
}

/** Runs a command on the node. Rejects only when the signal aborts. */
export async function rootShell(
  request: ShellRequest,
  { path, pmxcfs = '/etc/pve', timeoutMs = TIMEOUT_MS, uid = 0 }: ShellOptions,
): Promise<ShellResult> {
  const { node, order, signal } = request;
  if (request.shell.kind === 'local' && uid !== 0)
    return {
      kind: 'not-sent',
      why: `\`shell: local\` needs root, but ProxWarden runs as user ${uid}`,
      hint: 'run `proxwarden install` as root, which changes the user of the service',
    };
  const inner = ['-c', ...scriptOf(order, node, pmxcfs)];
  const target = sshTarget(request);
  if (target !== null && 'kind' in target) return target;
  const command =
    target === null ? ['sh', ...inner] : ['ssh', ...target, ['sh', ...inner].map(shellQuote).join(' ')];
  const $ = sh({ env: { PATH: path, LC_ALL: 'C' }, timeoutMs, signal });
  return parseShellResult(await $`${command}`, request, timeoutMs);
}

/**
 * The ssh arguments up to and including the host; null if ProxWarden runs on that node. If ssh can't be used, returns a
 * result with the reason.
 */
export function sshTarget({
  shell,
  node,
  host,
}: Pick<ShellRequest, 'shell' | 'node' | 'host'>): string[] | ShellResult | null {
  if (!/^[0-9A-Za-z]([0-9A-Za-z.:_-]*[0-9A-Za-z])?$/.test(host))
    return { kind: 'not-sent', why: `${JSON.stringify(host)} is not a valid SSH address` };
  const commonOptions = [
    '-o BatchMode=yes',
    '-o StrictHostKeyChecking=yes',
    `-o ConnectTimeout=${CONNECT_SECONDS}`,
    '-o ServerAliveInterval=5',
    '-o ServerAliveCountMax=3',
    '-o ForwardAgent=no',
    '-o ClearAllForwardings=yes',
    '-T',
  ].flatMap((option) => option.split(' '));
  if (shell.kind === 'local') {
    if (hostname().split('.')[0] === node) return null;
    // Uses the same host keys as the nodes of a cluster among themselves (PVE::SSHInfo of 8.2 and later).
    const known = [`/etc/pve/nodes/${node}/ssh_known_hosts`, '/etc/pve/priv/known_hosts'].join(' ');
    return [
      ...commonOptions,
      '-o',
      `HostKeyAlias=${node}`,
      '-o',
      `UserKnownHostsFile=${known}`,
      '--',
      `root@${host}`,
    ];
  }
  const problem = keyProblem(shell);
  if (problem !== null) return { kind: 'not-sent', why: problem };
  return [
    ...commonOptions,
    ...(shell.key === null ? [] : ['-i', shell.key, '-o', 'IdentitiesOnly=yes']),
    ...(shell.knownHosts === null
      ? []
      : ['-o', `UserKnownHostsFile="${shell.knownHosts}"`, '-o', 'GlobalKnownHostsFile=/dev/null']),
    '-p',
    String(shell.port),
    '--',
    `${shell.user}@${host}`,
  ];
}

/**
 * Checks that the key and known-hosts files are readable. ssh would continue without them and report a misleading
 * error.
 */
function keyProblem({ key, knownHosts }: Extract<ShellConfig, { kind: 'ssh' }>): string | null {
  for (const file of [key, knownHosts]) {
    if (file === null) continue;
    try {
      readRegularFile(file, { most: 0 });
    } catch (error) {
      const code = errnoOf(error) ?? '';
      return `cannot read the SSH file ${file} from the inventory (${code})`;
    }
  }
  return null;
}

/** ssh errors that occur before any command has run, and the operator's next step. */
const CONNECTION_ERRORS: readonly (readonly [
  RegExp,
  (request: ShellRequest) => { why: string; hint: string },
])[] = [
  [
    /REMOTE HOST IDENTIFICATION HAS CHANGED|Host key verification failed|No \S+ host key is known/,
    ({ host, node }) => ({
      why: `the host key of ${host} is unknown or has changed, so no command was sent`,
      hint: `if ${node} is new or has a new key, add its host key (/etc/ssh/ssh_host_ed25519_key.pub on the node) to the known hosts file`,
    }),
  ],
  [
    /Permission denied|Too many authentication failures/,
    ({ shell, host }) => ({
      why: `${host} rejected the SSH key for user ${shell.kind === 'ssh' ? shell.user : 'root'}`,
      hint: 'add the public key to ~/.ssh/authorized_keys on the node; the key must not have a passphrase',
    }),
  ],
  [
    /Connection (refused|timed out)|No route to host|Network is unreachable|Could not resolve hostname|Operation timed out|port \d+: \S/,
    ({ host, node }) => ({
      why: `cannot reach ${host} over SSH`,
      hint: `check that sshd is running on ${node}, and that the port is correct`,
    }),
  ],
];

function parseShellResult(
  { exitCode, stdout, stderr, timedOut }: CommandResult,
  request: ShellRequest,
  timeoutMs: number,
): ShellResult {
  const lines = stdout.trimEnd().split('\n');
  const last = lines.at(-1) ?? '';
  const scriptOutput = lines.slice(0, -1).join('\n').trim();
  const [, code] = /^proxwarden: ended (\d{1,3})$/.exec(last) ?? [];
  if (last === 'proxwarden: begun') return { kind: 'begun' };
  if (code !== undefined) return { kind: 'ended', exitCode: Number(code), output: scriptOutput };
  if (last === 'proxwarden: not begun')
    return { kind: 'not-sent', why: plainText(scriptOutput, 300) || 'the command could not be started' };
  if (exitCode === 127 && request.shell.kind === 'ssh')
    return {
      kind: 'not-sent',
      why: 'ssh is not installed on the ProxWarden host',
      hint: 'install openssh-client',
    };
  const unreached = timedOut ? undefined : CONNECTION_ERRORS.find(([pattern]) => pattern.test(stderr));
  const detail = plainText(stderr.trim().split('\n').at(-1) ?? '', 300);
  if (unreached !== undefined && exitCode === 255) {
    const { why, hint } = unreached[1](request);
    return { kind: 'not-sent', why: `${why} (${detail})`, hint };
  }
  return {
    kind: 'unknown',
    why: timedOut
      ? `no response within ${formatDuration(timeoutMs)}`
      : `the connection to ${request.host} was lost (${detail || `exit ${exitCode ?? 'by signal'}`})`,
  };
}
