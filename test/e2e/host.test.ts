/** An old Node.js, and a checkout that has lost its file modes. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadInventory } from '../../lib/inventory/load.ts';
import { writeExample } from '../../lib/lab/control/inventory.ts';
import { DEFAULT_TOPOLOGY } from '../../lib/lab/control/topology.ts';
import { COMMAND } from '../support/e2e/stage.ts';
import { tempFolder } from '../support/observe/probe-helpers.ts';

const AS_NODE_18 =
  '--import=data:text/javascript,Object.defineProperty(process.versions,"node",{value:"18.19.1"})';

test('the program and its build name the Node.js that they need', () => {
  for (const script of [COMMAND, 'scripts/dev/prepare.mjs', 'scripts/dev/build.mjs']) {
    const { status, stderr } = spawnSync(process.execPath, [AS_NODE_18, script], { encoding: 'utf8' });
    assert.equal(status, 2, script);
    assert.match(stderr, /^proxwarden: Node\.js 20\.19 .* is 18\.19\.1\n.*\n$/);
  }
});

for (const mode of [0o644, 0o777])
  test(`the demo's inventory is valid if its hook has mode ${mode.toString(8)}`, (t) => {
    const root = tempFolder(t);
    const [hooks, dir] = [join('inventory', 'example', 'hooks'), join(root, 'demo')];
    cpSync(hooks, join(root, hooks), { recursive: true });
    chmodSync(join(root, hooks, 'log-failover.sh'), mode);
    writeExample({ dir, portBase: 18_000, shape: DEFAULT_TOPOLOGY }, root);
    assert.equal(loadInventory(dir).guests['dns']?.hooks.after.length, 1);
  });
