/** Tests the last step of `init`: it installs the service in a mount namespace, and the service works there. */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { openNewcomer } from '../e2e/newcomer.ts';
import { haveTerminal, talk } from '../support/e2e/pty.ts';
import { COMMAND } from '../support/e2e/stage.ts';

/** In a separate mount namespace, root can neither install anything on this machine nor create a user on it. */
const ENTER = `set -e
mount --bind "$ROOT/etc" /etc
mount --bind "$ROOT/mnt" /mnt
mount --bind "$ROOT/local" /usr/local/bin
mount --bind "$ROOT/lib" /var/lib
mount -t tmpfs none /run
mount -t tmpfs none /var/log
mkdir -p /run/systemd/system
cd /mnt/home
umask 077
PATH="/mnt/bin:$PATH" "$@"
`;
/** Starts the service as systemd would, shortened to one run: the command of ExecStart, as the service's user. */
const SYSTEMCTL = `#!/bin/sh
unit=/etc/systemd/system/proxwarden.service
case "$1" in
show) cat /mnt/active ;;
start)
  if [ -e /mnt/broken ]; then echo failed >/mnt/active; exit; fi
  echo activating >/mnt/active
  cd / && runuser -u "$(sed -n 's/^User=//p' $unit)" -- $(sed -n 's/^ExecStart=//p' $unit | sed 's/ --for 55s --every 10s//') >/mnt/log 2>&1 ;;
*) echo "$*" >>/mnt/asked ;;
esac
`;
const able =
  haveTerminal && process.getuid?.() === 0 && spawnSync('unshare', ['-m', 'true']).status === 0
    ? {}
    : { skip: 'needs a terminal, and root that may unshare mounts' };

/** Runs `init` in root's home directory, as after `npm install -g`. */
async function initAsRoot(t: TestContext, { isServiceBroken }: { readonly isServiceBroken: boolean }) {
  const { root, stage } = await openNewcomer(t);
  const at = (...names: string[]): string => join(stage.folder, 'root', ...names);
  cpSync('/etc', at('etc'), { recursive: true, verbatimSymlinks: true });
  for (const name of ['mnt/bin', 'mnt/proxwarden', 'local', 'lib']) mkdirSync(at(name), { recursive: true });
  mkdirSync(at('mnt', 'home'), { mode: 0o700 });
  if (isServiceBroken) writeFileSync(at('mnt', 'broken'), '');
  if (dirname(process.execPath) === '/usr/local/bin') cpSync(process.execPath, at('local', 'node'));
  cpSync(dirname(COMMAND), at('mnt', 'proxwarden', 'dist'), { recursive: true, dereference: true });
  for (const path of [stage.folder, at()]) chmodSync(path, 0o755);
  // An address on loopback would look like a lab, for which nothing is installed.
  appendFileSync(at('etc', 'hosts'), '\n127.0.0.1 pve1.home.arpa\n');
  writeFileSync(at('mnt', 'bin', 'systemctl'), SYSTEMCTL, { mode: 0o755 });
  writeFileSync(at('mnt', 'bin', 'journalctl'), '#!/bin/sh\necho "proxwarden: no token"\n', { mode: 0o755 });
  writeFileSync(at('enter'), ENTER);
  const { screen, code } = await talk(
    ['init'],
    [
      [/Address of one node.*: /, `pve1.home.arpa:${stage.portBase + 6}`],
      [/Does the fingerprint match\? \[yes\/no\] /, 'yes'],
      [/Password of root@pam.*: /, root],
      [/Apply these changes\? \[yes\] /, ''],
      [/Where should alerts go\? \[none\] /, ''],
      [/Add smart plugs now\? \[no\] /, ''],
      [/Run the test restore now\? \[yes\] /, ''],
      [/Show the command that installs the boot hold\? \[yes\] /, 'no'],
      [/Restart failed guests in place[^]*\[no\] /, ''],
      [/Install the service\? \[yes\] /, ''],
    ],
    {
      cwd: stage.folder,
      columns: 80,
      bin: '/mnt/proxwarden/dist/proxwarden.js',
      within: `env ROOT='${at()}' unshare -m sh '${at('enter')}'`,
    },
  );
  return { at, screen, code };
}

test(
  'init in the home directory of root ends with a poll by the service, as a dedicated user',
  able,
  async (t) => {
    const { at, screen, code } = await initAsRoot(t, { isServiceBroken: false });
    assert.equal(code, 0, screen);
    assert.match(screen, /the service is running, and has completed a poll/);
    assert.deepEqual(readdirSync(at('mnt', 'home')), []);
    assert.deepEqual(readdirSync(at('etc', 'proxwarden', 'inventory')), ['home.yaml', 'schema.json']);
    assert.ok(existsSync(at('lib', 'proxwarden', 'state', 'state.json')));
    assert.match(
      screen,
      /\n4 of 4 guests are ready\. Automatic failover is off\.\nNo test restore has passed yet for .*\s+`proxwarden drill --all`\.\nNo notification target is set.*\n(?!The guests are not monitored)/,
    );
    for (const name of ['proxwarden.service', 'proxwarden.timer'])
      assert.ok(existsSync(at('etc', 'systemd', 'system', name)), screen);
    assert.match(readFileSync(at('mnt', 'asked'), 'utf8'), /^daemon-reload\nenable --now proxwarden.timer\n/);
    assert.match(readFileSync(at('mnt', 'log'), 'utf8'), /^4 of 4 guests healthy$/m);
    // The command that messages name works in any directory, and finds the inventory.
    const status = ['-m', 'sh', '-c', `${ENTER.replace(/^PATH=.*\n$/m, '')}cd / && proxwarden status`];
    const person = spawn('unshare', status, {
      env: { PATH: `${process.env['PATH'] ?? ''}:/usr/local/bin`, ROOT: at() },
      stdio: ['ignore', 'pipe', 'inherit'],
      timeout: 60_000,
    });
    assert.match(await text(person.stdout), /^web +healthy /m);
  },
);

test('init fails with the reason if the service does', able, async (t) => {
  const { screen, code } = await initAsRoot(t, { isServiceBroken: true });
  assert.equal(code, 1, screen);
  assert.match(screen, /failed before its first poll: no\s+token[^]*The guests are not monitored yet/);
});
