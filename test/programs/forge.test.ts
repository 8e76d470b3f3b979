/** Runs the stories in forge/, in which real Gitea, act and cron run the shipped workflows. */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { scratchFolder } from '../scratch.ts';

/**
 * The story installs a service and creates users, so it gets its own system directories and processes. Its network has
 * only loopback, because act always connects a socket to a public address to find its own. The cache of tsx is off,
 * because it would store the source of the tests' secrets.
 */
const NAMESPACES = ['--net', '--mount', '--pid', '--kill-child', '--mount-proc'];
const ENTER = `ip link set lo up
cp -a /etc "$1/etc"
rm -f "$1"/etc/cron.d/* "$1"/etc/crontab "$1"/etc/systemd/system/proxwarden*
rm -rf "$1/etc/proxwarden"
mount --bind "$1/etc" /etc
for dir in /run /srv /var/lib /var/log /var/spool /usr/local/sbin; do mount -t tmpfs -o mode=755 none $dir; done
mkdir -p /var/spool/cron/crontabs
TSX_DISABLE_CACHE=1 "$2" --import=tsx test/programs/forge/"$3" & wait $!`;

const STORIES = {
  'story.ts': 'with Gitea, a pull request reaches the service and a dispatch recovers a node',
  'crontab-story.ts': 'single steps, a crontab, a pull request and a dispatch share one installation',
};

for (const [file, title] of Object.entries(STORIES))
  test(title, { timeout: 1_200_000 }, async (t) => {
    const missing = ['gitea', 'act', 'cron', 'ip'].filter((name) => spawnSync('which', [name]).status !== 0);
    if (process.env['CI'] !== undefined) assert.deepEqual(missing, [], 'CI must install these programs');
    if (missing.length > 0) return t.skip(`needs ${missing.join(', ')}`);
    if (process.getuid?.() !== 0) return t.skip('needs root');
    const folder = scratchFolder('forge');
    t.after(() => rmSync(folder, { recursive: true, force: true }));
    const story = spawn(
      'unshare',
      [...NAMESPACES, 'sh', '-ec', ENTER, 'sh', folder, process.execPath, file],
      {
        stdio: ['ignore', 'inherit', 'pipe'],
        signal: t.signal,
        killSignal: 'SIGKILL',
      },
    );
    const [errors] = await Promise.all([text(story.stderr), once(story, 'close')]);
    assert.equal(story.exitCode, 0, errors);
  });
