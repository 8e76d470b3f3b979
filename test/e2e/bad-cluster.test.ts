/** Tests problems with the API and its token: each gets a clear message, and nothing is left half-done. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer as createHttp } from 'node:http';
import { createServer as createHttps } from 'node:https';
import type { AddressInfo, Server } from 'node:net';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { labCertificate } from '../../lib/lab/sockets/certificate.ts';
import type { WorldSpec } from '../../lib/lab/spec.ts';
import { tokenSecret } from '../secrets.ts';
import { inProcess, openInside } from '../support/e2e/in-process.ts';
import { haveTerminal, talk } from '../support/e2e/pty.ts';
import { assertRefused, assertUntouched, keepSecret, told, type Ran } from '../support/e2e/stage.ts';

const ENDPOINTS = /(?: {4}- https:.*\n)+/;

async function listen(server: Server, t: { after(end: () => void): void }): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => void server.close());
  const address: AddressInfo | string | null = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}

describe('the API', { concurrency: 2 }, () => {
  test('reports a wrong token by its name, without its secret', async (t) => {
    const stage = await openInside(t, { speed: 20 });
    const wrong = tokenSecret(1);
    keepSecret(wrong);
    const dir = stage.inventory('wrong', (yaml) => yaml);
    writeFileSync(join(dir, '.lab', 'token'), `lab@pve!proxwarden=${wrong}\n`);
    const run = (...words: string[]): Promise<Ran> =>
      inProcess([...words, '--inventory', dir, '--state', stage.state, '--log-level', 'debug']);
    const says =
      /the API(?: of cluster home)? rejects the token \(Authentication failed!\); check that lab@pve!proxwarden/g;
    for (const [words, code] of [
      [['check'], 5],
      [['check-and-failover'], 5],
      [['reconcile'], 5],
      [['failover', 'dns', '--planned'], 4],
      [['backup', 'dns'], 1],
    ] as const) {
      const ran = await run(...words);
      assert.equal(ran.code, code, told(ran));
      assert.equal(ran.stderr.match(says)?.length, 1, `once: ${told(ran)}`);
    }
    assertUntouched(stage);
  });

  test('reports an endpoint that refuses connections, is not Proxmox VE, or has another certificate', async (t) => {
    const stage = await openInside(t, { speed: 20 });
    const answer = (_: unknown, response: { end(text: string): void }): void =>
      response.end('<html>hello</html>');
    const plain = await listen(createHttp(answer), t);
    const tls = await labCertificate(join(stage.dir, '.lab'), Date.now());
    const html = await listen(createHttps(tls, answer), t);
    const closed = stage.portBase + 99;
    const at = (port: number) => (yaml: string) =>
      yaml.replace(ENDPOINTS, `    - https://127.0.0.1:${port}\n`);
    const cases: readonly (readonly [string, (yaml: string) => string, RegExp])[] = [
      [
        'closed',
        at(closed),
        /cannot reach https:\/\/127\.0\.0\.1:\d+(?: of cluster home)?: connection refused/,
      ],
      ['plain', at(plain), /cannot reach .*: the port does not use TLS \(HTTPS\)/],
      ['html', at(html), /the response from .* is a web page, not JSON, so this is not a Proxmox VE API/],
      [
        'pinned',
        (yaml) => yaml.replace('{ ca: .lab/ca.pem }', `{ fingerprint: "${'AB:'.repeat(31)}AB" }`),
        /its certificate fingerprint is (?:[0-9A-F]{2}:){31}[0-9A-F]{2}, but the inventory pins (?:AB:){31}AB/,
      ],
      ['system', (yaml) => yaml.replace(/ {2}tls: .*\n/, ''), /cannot reach .*(certificate|self.signed)/i],
    ];
    for (const [name, edit, says] of cases) {
      const dir = stage.inventory(name, edit);
      const check = await inProcess([
        'check',
        '--inventory',
        dir,
        '--state',
        join(stage.folder, `state-${name}`),
      ]);
      assert.equal(check.code, 5, told(check));
      assert.match(check.stderr, says);
      for (const line of check.stderr.trimEnd().split('\n')) assert.match(line, /^warning: cluster home: /);
      const backup = await inProcess([
        'backup',
        'dns',
        '--inventory',
        dir,
        '--state',
        join(stage.folder, `state-${name}`),
      ]);
      assertRefused(backup, 1, says);
    }
    assertUntouched(stage);
  });

  const without =
    (path: string, privilege: string) =>
    (world: WorldSpec): WorldSpec => ({
      ...world,
      tokens: world.tokens.map((token) => ({
        ...token,
        privileges: {
          ...token.privileges,
          [path]: token.privileges[path]?.filter((p) => p !== privilege) ?? [],
        },
      })),
    });
  for (const [line, ending] of [
    ['failover dns --planned --yes', /\nproxwarden: dns: \S+ did not succeed\n {2}→ .*\n$/],
    ['failover dns web --planned --yes', /\nproxwarden: \w+ and \w+ were not moved\n$/],
    ['backup dns', /^(?![^]*(see above|\nproxwarden:))/],
    ['restore dns --vmid 901', /^(?![^]*(see above|\nproxwarden:))/],
  ] as const)
    test(`a terminal shows why \`${line}\` failed only at the step`, { skip: !haveTerminal }, async (t) => {
      const storage = line.startsWith('backup') ? 'nas' : 'local';
      const stage = await openInside(t, {
        speed: 30,
        world: without(`/storage/${storage}`, 'Datastore.AllocateSpace'),
      });
      const words = [...line.split(' '), '--inventory', stage.dir, '--state', stage.state];
      const { screen, code } = await talk(words, [], { cwd: stage.folder, columns: 1000 });
      assert.match(screen, /^ +✖ .*lacks Datastore/m);
      assert.doesNotMatch(screen, /^\S.*lacks Datastore/m);
      assert.match(screen, ending);
      assert.equal(code, 1);
    });

  const PRIVILEGES: readonly (readonly [string, string, number, RegExp])[] = [
    [
      '/',
      'Sys.Audit',
      4,
      /lacks Sys\.Audit on \/ — pveum acl modify \/ --users lab@pve --tokens 'lab@pve!proxwarden' --roles ProxWardenSee/,
    ],
    ['/vms', 'VM.Audit', 4, /was not found in cluster home\n {2}→ .*`proxwarden doctor`/],
    [
      '/vms',
      'VM.PowerMgmt',
      1,
      /lacks VM\.PowerMgmt on \/vms\/101 — pveum acl modify \/vms .* --roles ProxWarden /,
    ],
    ['/vms', 'VM.Config.Options', 1, /lacks .*VM\.Config\.Options on \/vms\/101 — pveum acl modify/],
    [
      '/vms',
      'VM.Backup',
      1,
      /lacks VM\.Backup on \/vms\/101 — pveum acl modify \/vms .* --roles ProxWarden /,
    ],
    [
      '/storage/nas',
      'Datastore.Audit',
      4,
      /the backup storage nas is not available on pve1[^]*`proxwarden init --rights`/,
    ],
    [
      '/storage/local',
      'Datastore.AllocateSpace',
      1,
      /lacks Datastore\.AllocateSpace on \/storage\/local — pveum acl/,
    ],
    [
      '/sdn/zones/localnetwork',
      'SDN.Use',
      4,
      // Proxmox VE lists only the bridges that the token may use. A task that gets this far reports the reason itself
      // (task.test.ts).
      /there is no bridge vmbr0 for net0[^]*if it exists, run `proxwarden doctor`/,
    ],
  ];
  for (const [path, privilege, code, says] of PRIVILEGES)
    test(`reports that the token lacks ${privilege} on ${path}, and leaves the original running`, async (t) => {
      const stage = await openInside(t, { speed: 30, world: without(path, privilege) });
      const ran = await stage.run('failover', 'dns', '--planned');
      assert.equal(ran.code, code, told(ran));
      assert.match(ran.stderr, says, told(ran));
      // Proxmox VE hides what the token may not see, without a 403. `doctor` reads the actual privileges.
      if (!ran.stderr.includes(privilege))
        assert.match((await stage.run('doctor')).stdout, new RegExp(`the token lacks ${privilege} on`));
      assertUntouched(stage);
      assert.deepEqual(stage.running(), ['db', 'dns', 'web', 'wiki']);
      // Everything was rolled back, so there is nothing to clean up.
      if (code === 1)
        assert.match((await stage.run('status', 'dns')).stdout, /failover dns: did not succeed$/m);
    });
});
