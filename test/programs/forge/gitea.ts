/** A real Gitea on loopback, with the user `owner` and an empty private repository. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { as, eventually } from './host.ts';

export const SERVER = 'http://127.0.0.1:3000';
export const REPOSITORY = 'owner/inventory';
export const SSH_URL = `ssh://gitea@127.0.0.1:2222/${REPOSITORY}.git`;

/** By default Gitea listens on all addresses, and checks for updates. */
const SETTINGS = `RUN_USER = gitea
WORK_PATH = /srv/gitea
[server]
HTTP_ADDR = 127.0.0.1
ROOT_URL = ${SERVER}/
START_SSH_SERVER = true
SSH_LISTEN_HOST = 127.0.0.1
SSH_PORT = 2222
SSH_SERVER_HOST_KEYS = /srv/gitea/host-key
OFFLINE_MODE = true
[cron.update_checker]
ENABLED = false
[database]
DB_TYPE = sqlite3
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
[indexer]
ISSUE_INDEXER_TYPE = db
[log]
LEVEL = Warn
`;

export interface Gitea {
  readonly token: string;
  /** Sends a request as the owner. The path is below the repository's. */
  readonly send: (method: string, path: string, json?: object) => Promise<Response>;
  /** The same for a request that must succeed; returns its JSON. */
  readonly api: (method: string, path: string, json?: object) => Promise<unknown>;
}

/** The server ends with its PID namespace. */
export async function startGitea(): Promise<Gitea> {
  const $ = as('gitea');
  writeFileSync('/srv/gitea.ini', SETTINGS);
  await $`cp /srv/gitea.ini app.ini`;
  await $`ssh-keygen -q -t ed25519 -N '' -f host-key`;
  const gitea = ['gitea', '--work-path', '/srv/gitea', '--config', '/srv/gitea/app.ini'];
  await $`${gitea} migrate`;
  const created =
    await $`${gitea} admin user create --username owner --email owner@example.invalid --random-password --must-change-password=false --access-token`;
  const token = /\b[0-9a-f]{40}\b/.exec(created.stdout)?.[0] ?? assert.fail('Gitea printed no token');
  void $`${gitea} web`.then(() => assert.fail('Gitea has ended'));
  await eventually('Gitea responds', () =>
    fetch(`${SERVER}/api/healthz`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  const call = (method: string, path: string, json?: object): Promise<Response> =>
    fetch(`${SERVER}/api/v1${path}`, {
      method,
      headers: { authorization: `token ${token}`, 'content-type': 'application/json' },
      ...(json === undefined ? {} : { body: JSON.stringify(json) }),
    });
  await jsonOf(await call('POST', '/user/repos', { name: 'inventory', private: true }));
  const send: Gitea['send'] = (method, path, json) => call(method, `/repos/${REPOSITORY}${path}`, json);
  return { token, send, api: async (...request) => jsonOf(await send(...request)) };
}

export async function jsonOf(response: Response): Promise<unknown> {
  const text = await response.text();
  assert.ok(response.ok, `${response.url}: ${response.status} ${text}`);
  return JSON.parse(text || 'null');
}
