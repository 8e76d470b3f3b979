/** Practices `init` in the lab on an 80-column terminal, using only the output of `lab up`. */

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { haveTerminal, talk } from '../support/e2e/pty.ts';
import { proxwarden, told } from '../support/e2e/stage.ts';
import { freeBase } from '../support/lab/sockets.ts';

test('init completes in the lab without writing to the default locations of a real cluster', async (t) => {
  if (!haveTerminal) return t.skip('needs `script` to create a terminal');
  const cwd = mkdtempSync(join(tmpdir(), 'proxwarden-e2e-'));
  t.after(async () => {
    await proxwarden(['lab', 'down'], { cwd });
    rmSync(cwd, { recursive: true, force: true });
  });
  const portBase = String(await freeBase());
  const flags = ['--background', '--speed', '20', '--nodes', '2', '--port-base', portBase];
  const up = await proxwarden(['lab', 'up', ...flags], { cwd });
  assert.equal(up.code, 0, told(up));
  const shown = (what: RegExp): string => what.exec(up.stdout)?.[1] ?? assert.fail(`${what}: ${told(up)}`);
  const practice = up.stdout.slice(up.stdout.indexOf('to practice'));
  assert.ok(
    practice.split('\n').every(({ length }) => length <= 80),
    practice,
  );
  const half = shown(/its certificate +(\S+)\n/);
  const inventory = join(cwd, shown(/^ {2}export PROXWARDEN_INVENTORY="\$PWD"\/(.*mine)$/m));
  const { screen, code } = await talk(
    ['init'],
    [
      [/Address of one node.*: /, shown(/address of a node +(\S+)/)],
      [new RegExp(`${half}[^]*Does the fingerprint match\\? `), 'yes'],
      [/Password of root@pam.*: /, shown(/password of root +(\S+)/)],
      [/user +proxwarden@pve[^]*Apply these changes\? /, ''],
      [/Where should alerts go\? \[none\] /, ''],
      [/Add smart plugs now\? \[no\] /, ''],
      [/A test restore of \w+[^]*Run the test restore now\? /, ''],
      [/Show the command that installs the boot hold\? \[yes\] /, 'no'],
      [/Restart failed guests in place[^]*\[no\] /, ''],
    ],
    { cwd, columns: 80, within: `env PROXWARDEN_INVENTORY='${inventory}'` },
  );
  assert.equal(code, 0, screen);
  assert.match(screen, /done: would start in/);
  assert.match(screen, /5 of 5 guests are ready\./);
  assert.doesNotMatch(screen, /Action required/);
  assert.match(screen, /The guests are not monitored yet\. This looks like a lab/);
  assert.ok(!existsSync(join(cwd, 'state')) && !existsSync(join(cwd, '.config')));
  const killed = await proxwarden(['lab', 'kill', 'pve1'], { cwd, env: { PROXWARDEN_INVENTORY: inventory } });
  assert.equal(killed.code, 0, told(killed));
});
