/** Compares the manual's table of combinations with the code. `RECORD=1 npm test -- docs/combinations` rewrites it. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { SUPPORTED, whyUnsupported, type Combination } from '../../../lib/model/inventory/combinations.ts';
import { RECORD } from '../../support/switches.ts';

const FILE = 'docs/reference/limits.md';
const TABLE = /(?<=<!-- combinations -->\n\n)(?:\|.*\n)*/;

const NAMES: Readonly<Record<Combination[keyof Combination], string>> = {
  cluster: 'a node of the same cluster',
  separate: '[another cluster or stand-alone node](../two-nodes.md#stand-alone-nodes)',
  pair: 'the other node of an [automatic pair](../two-nodes.md#automatic-pair)',
  mutual: 'the other node of a [mutual pair](pairs.md#rules-of-a-mutual-pair)',
  lxc: 'container',
  qemu: 'VM',
  'new-vmid': '`new-vmid`',
  'same-vmid': '[`same-vmid`](copies.md#keep-the-vmid)',
  backup: 'backup',
  standby: '[standby](../backups.md#standbys)',
};

test('the manual lists exactly the supported combinations', () => {
  const rows = SUPPORTED.map(({ topology, kind, identity, source }) =>
    [topology, kind, identity, source].map((values) => values.map((value) => NAMES[value]).join(' or ')),
  );
  const table = [
    ['target', 'guest', '`failover.identity`', 'source of the copy'],
    ['---', '---', '---', '---'],
    ...rows,
  ]
    .map((cells) => `| ${cells.join(' | ')} |\n`)
    .join('');
  const page = readFileSync(FILE, 'utf8');
  if (RECORD) writeFileSync(FILE, page.replace(TABLE, table));
  else assert.equal(TABLE.exec(page)?.[0], table, 'run it with RECORD=1');
});

test('a refusal names only the values that conflict', () => {
  assert.equal(whyUnsupported({ topology: 'pair', kind: 'qemu', source: 'standby' }), null);
  assert.equal(
    whyUnsupported({ topology: 'cluster', kind: 'qemu', identity: 'same-vmid', source: 'backup' }),
    'failover.identity: same-vmid is not supported with VMs',
  );
});
