import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadInventory } from '../../../../lib/inventory/load.ts';
import { container, folder, HEAD, linesOf } from '../../../support/inventory/folder.ts';

test('the keys guests and containers are equivalent, and one file may use both', (t) => {
  const entries = container('dns', 101) + container('web', 102, '    needs: [dns]\n');
  const load = (text: string) => loadInventory(folder(t, { 'a.yaml': HEAD + text }));
  const old = load(`containers:\n${entries}`);
  assert.deepEqual(load(`guests:\n${entries}`).guests['web']?.needs, ['dns']);
  assert.equal(load(`guests:\n${entries}`).digest, old.digest);
  const both = load(
    `guests:\n${container('web', 102, '    needs: [dns]\n')}containers:\n${container('dns', 101)}`,
  );
  assert.equal(both.digest, old.digest);
  assert.equal(both.guests['web']?.line, 10);
});

test('a name under both keys is reported with both locations, and problems use the key as written', (t) => {
  const [twice = ''] = linesOf(
    t,
    `${HEAD}guests:\n${container('dns', 101)}containers:\n${container('dns', 102)}`,
  );
  assert.match(
    twice,
    /^10:3 {2}guests\.dns {2}is already defined in .*a\.yaml:14 {2}use a name that is unique/,
  );
  assert.deepEqual(linesOf(t, `${HEAD}guests:\n${container('web', 102, '    needs: [db]\n')}`), [
    '13:13  guests.web.needs[0]  the inventory has no guest named db  use the name of a guest in the inventory',
  ]);
});
