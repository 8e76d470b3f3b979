/** Tests that facts about a virtual machine survive an earlier version that shares the state and knows no virtual machines. */

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { emptyGuestState } from '../../../lib/model/state/empty-state.ts';
import { openState } from '../../../lib/state/store.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { copyOf } from '../../support/decide/parts.ts';
import { scratch } from './children.ts';

const root = scratch();

test('a virtual machine keeps its type after an earlier version has written the state', async () => {
  const store = openState(mkdtempSync(join(root, 'kinds-')), { clock: systemClock });
  const [file, kinds] = [join(store.dir, 'state.json'), join(store.dir, 'kinds.json')];
  const remember = (type: 'qemu' | undefined) =>
    store.update((s) => {
      s.containers['home'] = { ...emptyGuestState(), current: { ...copyOf({ vmid: 201 }), type } };
    });
  await remember(undefined);
  assert.ok(!existsSync(kinds), 'an inventory with only containers needs no such file');
  await remember('qemu');
  const typeless = readFileSync(file, 'utf8').replaceAll(/^\s*"type": "qemu",?\n/gm, '');
  writeFileSync(file, typeless.replaceAll(/,(\s*\})/g, '$1'));
  assert.doesNotMatch(readFileSync(file, 'utf8'), /qemu/);
  assert.equal(store.read().containers['home']?.current?.type, 'qemu');
  await store.update((s) => void (s.lastRunAt = 1));
  assert.match(readFileSync(file, 'utf8'), /qemu/);
  // The cluster's newer response takes precedence.
  await remember(undefined);
  assert.equal(store.read().containers['home']?.current?.type, undefined);
});
