/** Accounts and shell commands inside the namespaces of forge.test.ts. */

import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { $ } from 'zx/core';

assert.equal(process.ppid, 1, 'this changes system directories, so run it with `npm test -- programs/forge`');

const PATH = `/usr/local/sbin:${dirname(process.execPath)}:${process.env['PATH']}`;

/** A `$` that runs as this user, in a clean environment. Each user's home is /srv/NAME. */
export function as(user: string, env: Readonly<Record<string, string>> = {}) {
  const home = `/srv/${user}`;
  const prefix = `exec setpriv --reuid ${user} --regid ${user} --clear-groups `;
  return $({ cwd: home, prefix, quiet: true, env: { PATH, HOME: home, USER: user, ...env } });
}

export async function eventually<T>(what: string, read: () => Promise<T | false>): Promise<T> {
  for (const end = Date.now() + 240_000; Date.now() < end; await sleep(500)) {
    const value = await read();
    if (value !== false) return value;
  }
  return assert.fail(`timed out waiting until ${what}`);
}
