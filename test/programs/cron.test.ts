/** Runs the crontab line of docs/cron.md under real cron, as an ordinary user, and reads the mails that cron sends. */

import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import * as z from 'zod';
import { COMMAND, openStage, until } from '../support/e2e/stage.ts';

const PAGE = readFileSync('docs/cron.md', 'utf8');
const CRONTAB = /```cron\n(.*?)```/s.exec(PAGE)?.[1] ?? '';
const UID = 54_321;
const NEEDS =
  process.getuid?.() === 0 &&
  spawnSync('which', ['cron']).status === 0 &&
  spawnSync('unshare', ['-mpf', 'true']).status === 0
    ? {}
    : { skip: 'needs root that may unshare mounts and processes, and cron' };

/**
 * Gives cron its own users, jobs and sendmail, and hides those of this machine. The argument is the test's directory.
 * Cron runs on the real clock, because it sends no mail under faketime.
 */
const CRON = `
for directory in /etc/cron.d /var/spool/cron /run; do mount -t tmpfs -o mode=755 none $directory; done
mount --bind /dev/null /etc/crontab
mount --bind "$1/passwd" /etc/passwd
mkdir -m 1730 /var/spool/cron/crontabs
crontab -u anna "$1/crontab"
cp "$(command -v cron)" "$1/sbin/"
mount --bind "$1/sbin" /usr/sbin
exec timeout 480 /usr/sbin/cron -f`;

test('the README shows the same line', () => {
  assert.ok(readFileSync('README.md', 'utf8').includes(CRONTAB.trimEnd().split('\n').at(-1) ?? '?'));
});

test('cron fails a guest over, and mails that once', NEEDS, async (t) => {
  const stage = await openStage(t, {
    speed: 20,
    edit: (yaml) => yaml.replace('interval: 1s', 'interval: 10s'),
  });
  const { folder } = stage;
  const home = join(folder, 'anna');
  const mailbox = join(home, 'mail');
  const state = join(home, 'homelab', 'state');
  chmodSync(folder, 0o755);
  cpSync(dirname(COMMAND), join(home, 'proxwarden', 'dist'), { recursive: true });
  // An inventory with a directory .lab would keep its state there.
  const inventory = join(home, 'homelab', 'inventory');
  cpSync(stage.dir, inventory, { recursive: true });
  renameSync(join(inventory, '.lab'), join(inventory, 'secrets'));
  const yaml = readFileSync(join(inventory, 'home.yaml'), 'utf8');
  writeFileSync(join(inventory, 'home.yaml'), yaml.replaceAll('.lab/', 'secrets/'));
  for (const line of PAGE.match(/^(?:mkdir -p|ln -sf) .*/gm) ?? [])
    execFileSync('bash', ['-c', line], { env: { HOME: home, PATH: process.env['PATH'] } });
  mkdirSync(join(folder, 'sbin'));
  // This user may be unable to reach the tests' Node.js.
  cpSync(process.execPath, join(folder, 'bin', 'node'));
  const files = {
    passwd: `${readFileSync('/etc/passwd', 'utf8')}anna:*:${UID}:${UID}::${home}:/bin/sh\n`,
    crontab: CRONTAB.replace(/^PATH=.*/, `$&:${folder}/bin`),
    'sbin/sendmail': `#!/bin/sh\nmail=$(cat)\nprintf '%s\\n\\f' "$mail" >> ${mailbox}\n`,
    'anna/mail': '',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o755 });
  execFileSync('chown', ['-hR', `${UID}:${UID}`, home]);

  const cron = spawn('unshare', ['-mpf', '--mount-proc', '--kill-child', 'sh', '-ec', CRON, 'sh', folder], {
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  const closed = once(cron, 'close');
  const lastRunAt = (): number => {
    const file = join(state, 'state.json');
    const text = existsSync(file) ? readFileSync(file, 'utf8') : '{}';
    return z.object({ lastRunAt: z.number().nullish() }).parse(JSON.parse(text)).lastRunAt ?? 0;
  };
  const mails = (): string[] => readFileSync(mailbox, 'utf8').split('\f').slice(0, -1);
  try {
    await until(() => lastRunAt() > 0, 130_000);
    await stage.nodeDies('pve2');
    await until(() => mails().some((mail) => mail.includes('db is running on pve1')), 150_000);
    assert.deepEqual(stage.running(), ['db', 'dns', 'web', 'wiki']);
    assert.match(mails().join(''), /^Subject: Cron <anna@.*check-and-failover --for 55s/m);
    // A command polls for 55 s at most, so one that started after that mail has ended by the time of this poll.
    const mailedAt = Date.now();
    await until(() => lastRunAt() > mailedAt + 60_000, 150_000);
    assert.equal(mails().filter((mail) => mail.includes('failover started')).length, 1);
    assert.ok(mails().length <= 2, mails().join('\n'));
  } catch (error) {
    throw new Error(`cron has mailed:\n${mails().join('')}`, { cause: error });
  } finally {
    cron.kill('SIGKILL');
    await closed;
  }
});
