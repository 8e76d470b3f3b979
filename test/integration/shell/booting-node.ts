/** A node for the boot hold's real script. A fake `sleep` counts the seconds, and changes the node meanwhile. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { BOOT_ID } from '../../../lib/model/cluster/boot-hold.ts';
import { HOLD_FILE } from '../../../lib/model/cluster/hold-files.ts';
import type { ShellCommand } from '../../../lib/model/runtime.ts';
import { rootShell } from '../../../lib/shell/ssh.ts';
import { scratchFolder } from '../../scratch.ts';

export const THIS_BOOT = '0b1e7c52-9d0a-4c1f-8f6e-3a5d2c7b9e10';
const PROGRAMS = {
  sleep: `n=$(($(cat seconds) + 1)); echo $n >seconds; echo $n.5 0 >proc/uptime; [ $n -lt 2400 ] || kill $PPID; [ ! -e at-$n ] || . ./at-$n`,
  // pmxcfs shows quorum in the mode of a link, which no other file system can.
  ls: `[ "$1" = -ld ] || exec /bin/ls "$@"; [ -L "$2" ] || exit 2; if [ -e quorate ]; then echo lrwxr-xr-x; else echo lr-xr-xr-x; fi`,
  pgrep: `cat pmxcfs`,
  systemctl: `echo "$@" >>"$(dirname "$0")/systemctl.log"`,
  pct: '',
  // A listing is the script `listing-STORAGE`.
  pvesh: `if [ "$1" = get ]; then . "./listing-$(echo "$2" | cut -d/ -f5)"; else echo "$(cat seconds) $*" >>pvesh.log; fi`,
};

export function clusterNode(t: TestContext) {
  const dir = scratchFolder('hold');
  t.after(() => rmSync(dir, { recursive: true }));
  for (const path of [
    'bin',
    'etc/pve/nodes/lxc',
    'etc/pve/nodes/qemu-server',
    'sys/class/net',
    'etc/corosync',
    'etc/pve/proxwarden',
    'var/lib/proxwarden/record',
    'my state',
    'run',
    'proc/sys/kernel/random',
  ])
    mkdirSync(join(dir, path), { recursive: true });
  for (const [name, text] of Object.entries(PROGRAMS))
    writeFileSync(join(dir, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  for (const path of ['etc/pve', 'etc/corosync']) writeFileSync(join(dir, path, 'corosync.conf'), '');
  symlinkSync('nodes', join(dir, 'etc/pve/local'));
  writeFileSync(join(dir, 'pmxcfs'), '812 /usr/bin/pmxcfs\n');
  writeFileSync(join(dir, 'seconds'), '0');
  writeFileSync(join(dir, 'proc/uptime'), '0.5 0\n');
  writeFileSync(join(dir, 'pvesh.log'), '');
  writeFileSync(join(dir, BOOT_ID), `${THIS_BOOT}\n`);
  writeFileSync(join(dir, 'etc/pve/.members'), '"a": { "online": 1}\n"b": { "online": 1}\n');
  const path = `${join(dir, 'bin')}:/usr/bin:/bin`;
  const order = (kind: Extract<ShellCommand['kind'], 'greet' | `${string}-hold`>) =>
    rootShell(
      { shell: { kind: 'local' }, node: hostname().split('.')[0] ?? '', host: 'localhost', order: { kind } },
      { path, pmxcfs: join(dir, 'etc/pve') },
    );
  return { dir, path, order, file: join(dir, 'etc', HOLD_FILE) };
}

interface BootOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly before?: (dir: string) => void;
}

/** Boots with `events`, which are shell commands by second. Returns when the guests start, and the hold's log. */
export async function boot(
  t: TestContext,
  events: Readonly<Record<number, string>>,
  { env, before }: BootOptions = {},
) {
  const { dir, path, order, file } = clusterNode(t);
  await order('install-hold');
  before?.(dir);
  for (const [second, text] of Object.entries(events)) writeFileSync(join(dir, `at-${second}`), text);
  const [, script = ''] = /^ExecStartPre=-\/bin\/sh (\S+)$/m.exec(readFileSync(file, 'utf8')) ?? [];
  const asRun = readFileSync(join(dir, script), 'utf8').replaceAll(/\/(etc|var|run|proc|sys)\//g, '$1/');
  const log = execFileSync('/bin/sh', ['-c', asRun], {
    cwd: dir,
    env: { PATH: path, ...env },
    encoding: 'utf8',
    stdio: 'pipe',
  });
  const read = (name: string): string => readFileSync(join(dir, name), 'utf8').trim();
  return { second: Number(read('seconds')), log: log.trim().split('\n'), started: read('pvesh.log'), dir };
}

export const members = (...online: number[]): string =>
  `printf '"n": { "id": 1, "online": %s}\\n' ${online.join(' ')} >etc/pve/.members`;
export const ALONE = `touch quorate; ${members(1, 0)}`;
export const STARTALL = '--nooutput create /nodes/localhost/startall --vms 999999999,';

/** The event after which that second comes next, which saves the time of the loop. */
export const skipTo = (second: number): string => `echo ${second - 1} >seconds`;
