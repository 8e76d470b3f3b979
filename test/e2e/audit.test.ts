/** Tests `audit --with`: it shows the effect of an inventory change, but runs no new hook and contacts no new host. */

import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { openInside } from '../support/e2e/in-process.ts';
import { told } from '../support/e2e/stage.ts';

test('audit --with evaluates a change without running its hooks or contacting its hosts', async (t) => {
  const stage = await openInside(t);
  const [folder, trace] = [join(stage.folder, 'change'), join(stage.folder, 'trace')];
  mkdirSync(folder);
  cpSync(join(stage.dir, 'hooks'), join(folder, 'hooks'), { recursive: true });
  // This server counts requests to the new addresses: an endpoint, a check and a canary.
  let heard = 0;
  const stranger = createServer((socket) => {
    heard += 1;
    socket.destroy();
  });
  t.after(() => stranger.close());
  await new Promise<void>((resolve) => {
    stranger.listen(0, '127.0.0.1', resolve);
  });
  const address = stranger.address();
  assert.ok(typeof address === 'object' && address !== null);
  const there = `127.0.0.1:${address.port}`;
  writeFileSync(join(folder, 'hooks', 'new.sh'), `#!/bin/sh\ntouch ${trace}\n`, { mode: 0o755 });
  const text = readFileSync(join(stage.dir, 'home.yaml'), 'utf8');
  const changed = text
    .replace(/endpoints:\n( +)- /, `endpoints:\n$1- https://${there}\n$1- `)
    .replace(/canaries:\n/, `canaries:\n  - tcp:${there}\n`)
    .replace(/( {2}dns:\n {4}vmid: 101\n {4}priority: 1\n {4}nodes: )\[pve2, pve3\]/, '$1[pve1]')
    .replace(
      /^guests:\n/m,
      (line) =>
        `${line}  media:\n    vmid: 104\n    nodes: [pve1]\n    checks: [exec: hooks/new.sh, tcp: '${there}']\n`,
    )
    .replace(/ {2}wiki:\n[^]*$/, '');
  writeFileSync(join(folder, 'home.yaml'), changed);

  const ran = await stage.run('audit', '--with', folder);
  assert.equal(ran.code, 3, told(ran));
  assert.match(
    ran.stdout,
    /^with this change, dns would no longer recover if pve1 failed: no target node is available \(/m,
  );
  assert.equal(heard, 0);
  assert.equal(existsSync(trace), false);

  const same = await stage.run('audit', '--with', stage.dir, '--markdown');
  assert.equal(same.code, 0, told(same));
  assert.match(same.stdout, /This change does not affect which guests would recover/);

  const none = await stage.run('audit', '--with', 'no-such-version');
  assert.equal(none.code, 2, told(none));
  assert.match(none.stderr, /no-such-version is neither a directory nor a git revision of /);
});
