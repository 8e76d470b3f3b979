/** Tests shell completion, and that the completion scripts call the program. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { completions } from '../../../../lib/cli/arguments/completion.ts';
import { COMMAND, proxwarden } from '../../../support/e2e/stage.ts';

const HELP = `Positionals:
  action  what to do  [choices: "status", "test"]

Flags:
  --planned  while it lives
  -h, --help  print this help`;

const TYPED: readonly (readonly [readonly string[], readonly string[]])[] = [
  [['fe'], ['fence']],
  [[''], ['help', 'fence', 'failover']],
  [
    ['fence', ''],
    ['status', 'test'],
  ],
  [['fence', 'test', ''], []],
  [
    ['failover', 'w'],
    ['web', 'wiki'],
  ],
  [
    ['failover', 'web', 'w'],
    ['web', 'wiki'],
  ],
  [['failover', 'web', '--p'], ['--planned']],
  [
    ['failover', '--node', ''],
    ['pve1', 'pve2'],
  ],
];

test('completes commands, actions, guests and flags', async () => {
  for (const [words, expected] of TYPED) {
    const found = await completions({
      words,
      commands: { fence: { usage: 'fence <action> [node]' }, failover: { usage: 'failover [names..]' } },
      helpOf: () => Promise.resolve(HELP),
      containers: () => Promise.resolve(['dns', 'web', 'wiki']),
      nodes: () => Promise.resolve(['pve1', 'pve2']),
    });
    assert.deepEqual(found, expected, words.join(' '));
  }
});

test('the generated script completes guest names in bash', async (t) => {
  const { stdout: script } = await proxwarden(['completion', 'bash']);
  const bin = mkdtempSync(join(tmpdir(), 'proxwarden-completion-'));
  t.after(() => rmSync(bin, { recursive: true, force: true }));
  symlinkSync(COMMAND, join(bin, 'proxwarden'));
  const ran = spawnSync(
    'bash',
    [
      '-c',
      `${script}\nCOMP_WORDS=(proxwarden failover w) COMP_CWORD=2\n_proxwarden\necho "\${COMPREPLY[*]}"`,
    ],
    {
      encoding: 'utf8',
      env: { PATH: `${bin}:${process.env['PATH']}`, PROXWARDEN_INVENTORY: resolve('inventory/example') },
    },
  );
  assert.equal(ran.stdout, 'web wiki\n', ran.stderr);
});
