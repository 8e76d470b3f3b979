/** The ticket that root signs on a node, without a password, goes only to that node. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import type { ConsoleRequest, Runtime } from '../../../lib/model/runtime.ts';
import { unregisterNode } from '../../../lib/state/installed-nodes.ts';
import { openState } from '../../../lib/state/store.ts';
import { ALL_NODES_DIRS } from '../../../lib/system/shared-files.ts';
import { runners } from '../../support/harness/runner.ts';
import { nodeHome } from './init-node-stage.ts';

test('the consoles of init and uninstall use the API of this node, whatever the inventory lists first', async (t) => {
  const { run, stage, nodes } = await nodeHome(t);
  await run('init --yes');
  const dir = join(stage.folder, 'inventory');
  const file = join(dir, 'home.yaml');
  const base = join(dirname(/token: file:(\S+)/.exec(readFileSync(file, 'utf8'))?.[1] ?? ''), 'home');
  const shell = `shell: { ssh: { key: 'file:${base}.ssh-key', knownHosts: '${base}.known_hosts' } }\n`;
  const swapped = readFileSync(file, 'utf8').replaceAll(/10\.0\.0\.1[12]:/g, (ip) =>
    ip.endsWith('1:') ? '10.0.0.12:' : '10.0.0.11:',
  );
  writeFileSync(file, `${swapped.replace(/^shell:.*\n/m, '')}\n${shell}`);

  const consoles: ConsoleRequest[] = [];
  const withClosedShell = (runtime: Runtime): Runtime => ({
    ...runtime,
    shell: (request) =>
      consoles.length === 0
        ? Promise.resolve({ kind: 'not-sent', why: 'key rejected' })
        : runtime.shell(request),
    console: (request) => (consoles.push(request), runtime.console(request)),
  });
  const { program } = stage;
  stage.program = async (start) => {
    // `uninstall --cluster` requires that no other node runs the service.
    for (const node of ['pve1', 'pve3'])
      await runners.run(start.runner, () =>
        unregisterNode(openState(ALL_NODES_DIRS.state, start.runtime), node),
      );
    return program({ ...start, runtime: withClosedShell(start.runtime) });
  };
  for (const line of ['init --root-shell --yes', 'uninstall --cluster home --yes']) {
    const before = consoles.length;
    const { text } = await run(line);
    assert.ok(consoles.length > before, text);
  }
  for (const { endpoint, tls } of consoles)
    assert.deepEqual(
      [endpoint, tls],
      ['https://10.0.0.12:8006', { kind: 'fingerprint', sha256: [nodes.pins.get('pve2')] }],
    );
});
