/** What an owner does on a test machine, against a lab that runs there too. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startMachine, type Shell } from './machine.ts';

/** A separate copy of the program, which outlasts the removal of the package. */
export const LAB = 'node /mnt/dist/proxwarden.js lab --inventory /srv/lab';
export const POLL = 'systemctl start proxwarden.service';

export async function machineWithLab(
  t: TestContext,
  files: Readonly<Record<string, string>>,
  labFlags = '',
): Promise<Shell> {
  const sh = await startMachine(t, {
    ...files,
    dist: 'dist',
    'inventory/example/hooks': 'inventory/example/hooks',
    systemctl: 'test/installed/systemctl.sh',
  });
  await sh(
    'install /mnt/systemctl /usr/bin; mkdir -p /run/systemd/system; umask 077; echo lab-root >password',
  );
  await sh(`${LAB} up --background --speed 20 ${labFlags}`);
  return sh;
}

/** The guided setup of a cluster, on a terminal. */
export async function initCluster(sh: Shell): Promise<void> {
  const screen = await sh('proxwarden init', {
    keys: [
      [/Address of one node.*: /, 'pve.home.arpa:18006\r'],
      [/Does the fingerprint match\?/, 'yes\r'],
      [/Password of root@pam.*: /, 'lab-root\r'],
      [/Apply these changes\?/, '\r'],
      [/Where should alerts go\?/, '\r'],
      [/Add smart plugs now\?/, '\r'],
      [/Run the test restore now\?/, '\r'],
      [/installs the boot hold\?/, 'no\r'],
      [/Restart failed guests in place/, '\r'],
      [/Install the service\?/, '\r'],
    ],
  });
  assert.match(screen, /as user\s+proxwarden[^]*has completed a poll[^]*5 of 5 guests are ready/);
  assert.doesNotMatch(screen, /To repeat the test restore/);
  assert.match(await sh(POLL), /5 of 5 guests healthy/);
}

/** Waits until the lab's status matches. A guest's row has its vmid, node, name, state and onboot. */
export async function untilLab(sh: Shell, pattern: RegExp): Promise<void> {
  let status = '';
  for (let attempt = 0; attempt < 40 && !pattern.test(status); attempt += 1) {
    if (attempt > 0) await sleep(1000);
    status = (await sh(`${LAB} status`)).replaceAll(/ +/g, ' ');
  }
  assert.match(status, pattern);
  assert.match(status, /no split-brain recorded/);
}

export async function confirmFailover(sh: Shell): Promise<void> {
  await sh(`${LAB} kill pve1`);
  await sh(`until ${LAB} status --json | grep -q 'node pve1: offline'; do sleep 1; done`);
  await sh('proxwarden check', { code: 3 });
  await sh('proxwarden failover --node pve1', { keys: [[/Is pve1 powered off\?/, 'yes\r']] });
  await untilLab(sh, /^1000102 pve[23] web running 1/m);
}

/** The service could not use files of root. Links are the lock's tickets, whose owner does not matter. */
export async function assertStateOwner(sh: Shell): Promise<void> {
  assert.equal(await sh('find /var/lib/proxwarden/state ! -user proxwarden ! -type l'), '');
}
