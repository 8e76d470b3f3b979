/**
 * Invariant 25 with real servers: the checks that `init` writes pass while a service works, lock nobody out, and notice
 * that it is frozen or killed, or else have a REVIEW mark. Each server has its own network, and ends with its namespace.
 */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { buildSync } from 'esbuild';
import { SERVICES } from './services/servers.ts';

const BOTH = ['frozen', 'killed'];
const EXPECTED: Record<keyof typeof SERVICES, { isMarked: boolean; notices: string[] }> = {
  'nginx with php-fpm': { isMarked: false, notices: BOTH },
  'an application behind Caddy': { isMarked: true, notices: [] },
  'a BusyBox CGI page': { isMarked: false, notices: BOTH },
  PostgreSQL: { isMarked: false, notices: BOTH },
  MariaDB: { isMarked: true, notices: ['killed'] },
  MySQL: { isMarked: true, notices: ['killed'] },
  Redis: { isMarked: false, notices: BOTH },
  Mosquitto: { isMarked: false, notices: BOTH },
  dnsmasq: { isMarked: true, notices: BOTH },
  OpenSSH: { isMarked: true, notices: BOTH },
};

const NAMESPACES = ['--net', '--ipc', '--pid', '--mount-proc', '--kill-child'];
// /etc/resolv.conf may be a link into /run. The namespace has only loopback, so the network monitor is left out.
const STAGE = `resolver=$(readlink -f /etc/resolv.conf)
mount -t tmpfs none /run && mount -t tmpfs none /dev/shm && cd /run || exit
[ -e "$resolver" ] || install -D /dev/null "$resolver"
exec "$0" -`;
const env = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/run' };

function whySkipped(programs: readonly string[]): string | false {
  if (spawnSync('unshare', [...NAMESPACES, 'true']).status !== 0) return 'needs root and namespaces';
  const missing = programs.find(
    (each) => spawnSync('sh', ['-c', `command -v "${each}"`], { env }).status !== 0,
  );
  return missing === undefined ? false : `${missing} is not installed`;
}

for (const [name, service] of Object.entries(SERVICES))
  test(`the checks that init writes for ${name}`, { skip: whySkipped(service.programs) }, () => {
    const contents = `import { trial } from './test/programs/services/trial.ts';
      trial(${JSON.stringify(service)}).then((result) => process.stdout.write(JSON.stringify(result), () => process.exit()));`;
    const { outputFiles } = buildSync({
      stdin: { contents, resolveDir: process.cwd() },
      bundle: true,
      platform: 'node',
      write: false,
    });
    const run = spawnSync('unshare', [...NAMESPACES, 'sh', '-c', STAGE, process.execPath], {
      env,
      input: outputFiles[0]?.text,
      encoding: 'utf8',
      timeout: 150_000,
      killSignal: 'SIGKILL',
    });
    assert.equal(run.status, 0, run.stderr);
    assert.deepEqual(JSON.parse(run.stdout), new Map(Object.entries(EXPECTED)).get(name));
  });
