/**
 * Tests how the built command reads its state directory: after an edit, after an earlier release, and during an
 * upgrade.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { assertRefused, COMMAND, proxwarden } from '../../e2e/stage.ts';
import { tokenSecret } from '../../secrets.ts';
import { scratch } from './children.ts';

const root = scratch();

/** The exit codes of a command in a process that keeps running while its schemas and the state are replaced. */
function codesOverUpgrade(words: readonly string[], state: string): unknown {
  const dist = join(root, 'dist');
  cpSync(dirname(COMMAND), dist, { recursive: true });
  const script = `const { rmSync, appendFileSync } = require('node:fs');
    const { warm } = require(${JSON.stringify(join(dist, 'proxwarden.js'))}).load('./warm.js');
    (async () => {
      const first = await warm(${JSON.stringify(words)});
      rmSync(${JSON.stringify(join(dist, 'schemas.js'))});
      appendFileSync(${JSON.stringify(state)}, '\\n');
      process.stdout.write(JSON.stringify([first, await warm(${JSON.stringify(words)})]));
    })();`;
  const ran = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' });
  assert.equal(ran.status, 0, ran.stderr);
  return JSON.parse(ran.stdout);
}

test('the built command validates a manually edited state, and keeps a valid one', async () => {
  const [inventory, state] = [join(root, 'inventory'), join(root, 'state')];
  mkdirSync(inventory, { mode: 0o700 });
  writeFileSync(join(inventory, 'token'), `proxwarden@pve!test=${tokenSecret()}\n`, { mode: 0o600 });
  writeFileSync(
    join(inventory, 'home.yaml'),
    `cluster: home
api: { endpoints: ['https://127.0.0.1:1'], token: file:token }
nodes: { pve1: { fence: [manual] } }
defaults: { backup: { storage: nas }, failover: { auto: false, restoreStorage: local } }
containers: { web: { vmid: 101, nodes: [pve2], checks: [tcp: '127.0.0.1:1'] } }
`,
  );
  const run = (...words: string[]) => proxwarden([...words, '--inventory', inventory, '--state', state]);
  const paused = await run('pause', '--reason', 'new disks');
  assert.equal(paused.code, 0, paused.stderr);
  // The first run also reads the inventory, and caches it.
  assert.match((await run('status')).stdout, /web/);
  const file = join(state, 'state.json');
  // Earlier releases ended each file with a digest, and cached certificates.
  const text = readFileSync(file, 'utf8').replace(/\n\}\n$/, `,\n  "checked": "${'0'.repeat(64)}"\n}\n`);
  assert.match(text, /"checked"/);
  writeFileSync(file, text);
  writeFileSync(join(state, 'certificates.json'), 'left over');
  assert.deepEqual(codesOverUpgrade(['status', '--inventory', inventory, '--state', state], file), [0, 0]);
  writeFileSync(file, text.replace('new disks', 'old disks'));
  assert.match((await run('status', '--json')).stdout, /"reason": "old disks"/);
  writeFileSync(file, text.replace('"reason": "new disks"', '"reason": 5'));
  assertRefused(await run('status'), 1, /state file .*state\.json is corrupt \(paused\.reason: /);
  writeFileSync(file, text);
  assert.equal((await run('unpause')).code, 0);
  assert.doesNotMatch(readFileSync(file, 'utf8'), /"checked"/);
});
