/** Follows root from `apt install` to `apt remove` on Debian 13, and from the tarball on newer versions of Node.js. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import { withManagedHeader } from '../../lib/features/setup/install/managed-files.ts';
import { PROXWARDEN_TEST_NODES } from '../support/switches.ts';
import type { Shell } from './machine.ts';
import {
  assertStateOwner,
  confirmFailover,
  initCluster,
  LAB,
  machineWithLab,
  POLL,
  untilLab,
} from './owner.ts';

const APT = 'DEBIAN_FRONTEND=noninteractive apt-get -y -o Dpkg::Use-Pty=0';
const REMOVE = `${APT} remove proxwarden`;
/** Until the last writes to /etc/pve survive a power cut, at the lab's speed. */
const WRITEBACK = 'sleep 2';
/** Colon-separated paths PREFIX/bin/node. Each prefix must contain npm. */
const NODES = (PROXWARDEN_TEST_NODES ?? '').split(':').filter(Boolean);

describe('on Debian 13', { concurrency: 3 }, () => {
  let [folder, deb, tarball] = ['', '', ''];
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'proxwarden-shipped-'));
    const run = (file: string, ...words: string[]): string =>
      execFileSync(file, words, {
        encoding: 'utf8',
        env: { PATH: process.env['PATH'], HOME: folder, npm_config_offline: 'true' },
      }).trim();
    deb = run('sh', 'scripts/package/deb.sh', folder);
    tarball = join(folder, run('npm', 'pack', '--ignore-scripts', '--silent', '--pack-destination', folder));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  async function withPackage(t: TestContext, labFlags = ''): Promise<Shell> {
    const sh = await machineWithLab(t, { 'proxwarden.deb': deb }, labFlags);
    t.diagnostic(await sh("dpkg-query -W -f 'nodejs ${Version}' nodejs"));
    await sh(`${APT} install /mnt/proxwarden.deb`);
    return sh;
  }

  /** On pve2 of a mutual pair, where wiki had onboot=1, and db has onboot=0 for an unknown reason. */
  async function onPairNode(t: TestContext, scheduler: 'systemd' | 'cron'): Promise<Shell> {
    const sh = await withPackage(t, '--mutual');
    if (scheduler === 'cron') await sh('rm -r /run/systemd; cron');
    await sh(`hostname pve2
      sha=$(node -p 'new crypto.X509Certificate(fs.readFileSync(0)).fingerprint256' </srv/lab/.lab/ca.pem)
      proxwarden init --yes --pair mutual \\
        --endpoint pve.home.arpa:18016 --fingerprint $sha --password-file password \\
        --peer pve.home.arpa:18006 --peer-fingerprint $sha --peer-password-file password`);
    await untilLab(sh, /wiki running 0/);
    return sh;
  }

  test('removal outlasts the last run of cron', async (t) => {
    const sh = await onPairNode(t, 'cron');
    await sh(
      `${REMOVE}; test ! -e /etc/cron.d/proxwarden; ! grep -qs 'check-and-failove[r]' /proc/*/cmdline`,
    );
    await untilLab(sh, /db running 1\n.* wiki running 1/);
  });

  test('a cluster: init, failover, failback, upgrade and removal', async (t) => {
    const sh = await withPackage(t);
    await initCluster(sh);
    await confirmFailover(sh);
    await sh(`${LAB} revive pve1`);
    await untilLab(sh, /pve1 on up up yes/);
    await sh(POLL);
    await sh('proxwarden failback web --yes');
    await untilLab(sh, /^102 pve1 web running 1/m);

    const timer = '/etc/systemd/system/proxwarden.timer';
    const current = await sh(`cat ${timer}`);
    await sh(`printf %s '${withManagedHeader('[Timer]\nOnCalendar=minutely\n')}' >${timer}`);
    await sh(`dpkg-deb -R /mnt/proxwarden.deb next; sed -i 's/^Version: .*/&+1/' next/DEBIAN/control
      dpkg-deb -Znone -b next /mnt/next.deb; ${APT} install /mnt/next.deb; test -e /run/timer`);
    assert.equal(await sh(`cat ${timer}`), current);
    assert.match(await sh(POLL), /5 of 5 guests healthy/);
    await assertStateOwner(sh);

    await sh(REMOVE);
    assert.equal(await sh("find /usr /etc/systemd /run -name 'proxwarden*' -o -path /run/timer"), '');
    await powerCycle(sh, 'pve1');
    await untilLab(sh, /^102 pve1 web running 1/m);
    await sh(`${APT} purge proxwarden; test -s /etc/proxwarden/inventory/home.yaml`);
  });

  test('a mutual pair: the package stays until onboot is restored', async (t) => {
    const sh = await onPairNode(t, 'systemd');
    await sh(`${WRITEBACK}; ${LAB} kill pve1`);
    assert.match(await sh(REMOVE, { code: 100 }), /wiki .* keeps onboot=0[^]*uninstall --force/);
    await sh('test -e /run/timer; dpkg -s proxwarden | grep -q "ok installed"');
    await sh(`${LAB} revive pve1`);
    await untilLab(sh, /pve1 on up up yes[^]*wiki running 0/);
    assert.match(await sh(REMOVE), /wiki .* has onboot=1 again[^]*`proxwarden uninstall` on pve1/);
    await assertStateOwner(sh);
    await powerCycle(sh, 'pve2');
    await untilLab(sh, /db running 1\n.* wiki running 1/);

    // The way out if the other node is gone for good.
    await sh(`${APT} install /mnt/proxwarden.deb; proxwarden install`);
    await untilLab(sh, /db running 0\n.* wiki running 0/);
    assert.match(await sh(`${LAB} kill pve1; proxwarden uninstall --force`), /pct set 104 --onboot 1/);
    await sh(REMOVE);
  });

  test("root's commands keep groups, signals and job control as the service's user", async (t) => {
    const sh = await withPackage(t);
    // Only a supplementary group lets the user read this inventory.
    await sh(`cp -r /srv/lab/. /etc/proxwarden/inventory; chown -R proxwarden /etc/proxwarden/inventory
      adduser proxwarden backup; chown root:backup /etc/proxwarden; chmod 750 /etc/proxwarden`);
    const loop = 'proxwarden check-and-failover --for 10m --every 5m';
    // A Ctrl-C that was counted twice would end with 130.
    await sh(loop, { keys: [[/5 of 5 guests healthy/, '\u0003']] });
    const started = `: >log; ${loop} >log & until grep -q healthy log; do sleep 1; done
      read child </proc/$!/task/$!/children || test "$(stat -c %U /proc/$child/)" = proxwarden`;
    const variables = await sh(
      `export UNRELATED=1; ${started}; cat /proc/$child/environ; kill -TERM $!; wait $!`,
    );
    assert.match(variables, /PROXWARDEN_STATE=/);
    assert.doesNotMatch(variables, /UNRELATED/);
    await sh(`${started}; kill -KILL $!; while test -e /proc/$child; do sleep 1; done`);
    await sh('bash --norc', {
      code: 1,
      keys: [
        [/# $/, 'TERM=xterm proxwarden failover web --planned\r'],
        [/\[yes\/no\]/, '\u001a'],
        [/Stopped[^]*# $/, 'fg; exit\r'],
        [/\[yes\/no\]/, '\u0003'],
      ],
    });
    await assertStateOwner(sh);
  });

  test("the service's user controls nothing that root loads, also after an upgrade", async (t) => {
    const sh = await withPackage(t);
    await initCluster(sh);
    const writable = `setpriv --reuid proxwarden --regid proxwarden --clear-groups env -C / \\
      find /etc/proxwarden /var/lib/proxwarden -writable -prune | sort`;
    const own = '/etc/proxwarden/home.token\n/var/lib/proxwarden/.cache\n/var/lib/proxwarden/state\n';
    assert.equal(await sh(writable), own);
    for (const repair of ['dpkg -i /mnt/proxwarden.deb', 'proxwarden install'])
      for (const environment of ['touch', 'ln -sf /var/lib/proxwarden/state/state.json']) {
        await sh(`cd /etc/proxwarden; ${environment} environment; echo '#!/bin/sh' >inventory/hook
          chmod -R 700 .; chown -R proxwarden: . /var/lib/proxwarden`);
        assert.match(await sh(repair), /\/etc\/proxwarden\/environment/);
        assert.equal(await sh(writable), own);
      }

    await sh(`cd /etc/proxwarden; install -m 600 home.token /etc/private; ln -sf /etc/private home.token`);
    assert.match(await sh('proxwarden install', { code: 2 }), /cannot read \/etc\/proxwarden\/home\.token/);
    await sh('test -O /etc/private; mv /etc/private /etc/proxwarden/home.token; proxwarden install');

    await sh('proxwarden failover web --planned --yes; proxwarden check');
    assert.match(await sh('proxwarden drift --write', { code: 3 }), /wrote `home: pve/);

    await sh("hostname pve1; echo 'shell: local' >>/etc/proxwarden/inventory/home.yaml");
    assert.match(await sh('proxwarden doctor || true'), /`shell: local` needs root[^]*`proxwarden install`/);
    await sh('proxwarden backup dns');
    await assertStateOwner(sh);
    assert.match(await sh('proxwarden install'), /as user root/);
    assert.doesNotMatch(await sh('proxwarden doctor || true'), /needs root/);
  });

  const skip = NODES.length === 0 && process.env['CI'] === undefined && 'set PROXWARDEN_TEST_NODES';
  for (const major of [22, 24])
    test(`the tarball on Node.js ${major}: init, failover and removal`, { skip }, async (t) => {
      const node = NODES.find((path) => String(execFileSync(path, ['--version'])).startsWith(`v${major}.`));
      assert.ok(node, `PROXWARDEN_TEST_NODES names no Node.js ${major}`);
      const sh = await machineWithLab(t, { node: dirname(dirname(node)), 'proxwarden.tgz': tarball });
      await sh('cp -a /mnt/node/bin /mnt/node/lib /usr/local; npm install -g --offline /mnt/proxwarden.tgz');
      await initCluster(sh);
      await sh('grep -q "^ExecStart=/usr/local/bin/node " /etc/systemd/system/proxwarden.service');
      await confirmFailover(sh);
      await assertStateOwner(sh);
      await sh('proxwarden uninstall; test ! -e /etc/systemd/system/proxwarden.timer');
    });
});

async function powerCycle(sh: Shell, node: string): Promise<void> {
  await sh(`${WRITEBACK}; ${LAB} kill ${node}; ${LAB} revive ${node}`);
}
