/** Makes a valid inventory invalid: the next runs report that, keep protecting guests, and accept safety commands. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { openInside } from '../support/e2e/in-process.ts';
import { assertRefused, told } from '../support/e2e/stage.ts';
import { listen } from '../support/observe/probe-helpers.ts';

test('an invalid inventory is reported once, and commands fall back to the last valid one', async (t) => {
  const heard: string[] = [];
  const server = createServer((request, response) => {
    request.setEncoding('utf8').on('data', (text: string) => void heard.push(text));
    request.on('end', () => response.end());
  });
  const url = `http://127.0.0.1:${await listen(t, server)}`;
  const stage = await openInside(t);
  const people = join(stage.dir, 'people.yaml');
  writeFileSync(
    people,
    `# anna's number\nnotify: { to: [ { webhook: { url: "${url}", body: "{{title}}: {{text}}" }, name: phone } ] }\n`,
  );
  const remembered = join(stage.state, 'last-valid.json');

  // Read-only commands do not record the inventory as the last valid one.
  assert.equal((await stage.run('validate')).code, 0);
  assert.equal((await stage.run('check')).code, 0);
  assert.equal((await stage.run('check-and-failover', '--dry-run')).code, 0);
  assert.ok(!existsSync(remembered));

  const good = await stage.run('check-and-failover');
  assert.equal(good.code, 0, told(good));
  const before = statSync(remembered);
  assert.equal(before.mode & 0o777, 0o600);
  assert.doesNotMatch(readFileSync(remembered, 'utf8'), /anna/);
  assert.equal((await stage.run('check-and-failover')).code, 0);
  assert.equal(statSync(remembered).ino, before.ino, 'an idle run must not rewrite the file');

  const home = join(stage.dir, 'home.yaml');
  const yaml = readFileSync(home, 'utf8');
  writeFileSync(home, yaml.replace(/( {2}wiki:\n)/, '$1    vmdi: 1\n'));
  const broken = await stage.run('check-and-failover');
  assert.equal(broken.code, 2, told(broken));
  assert.match(broken.stderr, /^proxwarden: .*home\.yaml:\d+:5: guests\.wiki\.vmdi: is an unknown key/m);
  assert.match(broken.stderr, /Still protected: dns, db, web\. Monitored only: wiki \(/);
  assert.match(broken.stdout, /^4 of 4 guests healthy/);
  assert.equal(heard.length, 1);
  assert.match(heard[0] ?? '', /^the inventory is invalid: .*home\.yaml:\d+:5: guests\.wiki\.vmdi/);
  assert.equal((await stage.run('check-and-failover')).code, 2);
  assert.equal(heard.length, 1, 'the alert must not be repeated');

  const seen = await stage.run('status');
  assert.equal(seen.code, 2, told(seen));
  assert.match(seen.stderr, /^proxwarden: .*vmdi: is an unknown key[^]*based on the last valid inventory/);
  assert.match(seen.stdout, /^dns +healthy/m);
  const program = await stage.run('status', '--json');
  assert.deepEqual([program.code, program.stdout], [2, ''], told(program));

  const held = await stage.run('maintenance', 'dns', '--for', '1h');
  assert.equal(held.code, 0, told(held));
  assert.match(
    held.stderr,
    /the inventory is invalid \(.*home\.yaml:\d+\); ProxWarden uses the last valid one/,
  );
  assert.equal((await stage.run('maintenance', 'end', 'dns')).code, 0);
  assert.equal((await stage.run('ack', 'dns')).code, 0);
  assertRefused(await stage.run('failover', 'dns', '--planned'), 2, /guests\.wiki\.vmdi/);

  await stage.nodeDies('pve1');
  const word = await stage.run('fence', 'confirm', 'pve1', '--despite-power');
  assert.equal(word.code, 0, told(word));

  // An empty directory means that the inventory was removed on purpose.
  rmSync(home);
  rmSync(people);
  heard.length = 0;
  for (let run = 0; run < 2; run += 1)
    assertRefused(
      await stage.run('check-and-failover'),
      2,
      /the inventory directory contains no \*\.yaml file/,
    );
  assert.equal(heard.length, 1);
  assert.match(heard[0] ?? '', /^the inventory is missing: /);
  assertRefused(await stage.run('maintenance', 'dns', '--for', '1h'), 2, /contains no \*\.yaml file/);
});
