import assert from 'node:assert/strict';
import { test } from 'node:test';
import { retireOnline } from '../../../../lib/act/original/retire.ts';
import { formatLineage, parseLineage, RETIRED_TAG } from '../../../../lib/model/copies/lineage.ts';
import { lineOf } from '../../../support/decide/parts.ts';
import { ActEnvironment } from '../environment.ts';

const ORIGINAL = { node: 'pve1', vmid: 101 };

test('retiring an online original sets onboot=0, adds a tag and a note, and keeps the rest', async (t) => {
  const bench = new ActEnvironment(t);
  bench.pve.edit(101, { tags: 'net', description: 'resolver' });
  for (let twice = 0; twice < 2; twice += 1)
    await bench.run(
      retireOnline(
        { ...bench.context, guest: bench.world.container() },
        bench.api,
        ORIGINAL,
        'superseded by CT 1000101.',
      ),
    );
  const { onboot, tags, description } = bench.pve.config(101);
  assert.deepEqual([onboot, tags], [false, ['net', RETIRED_TAG]]);
  assert.equal(description, 'ProxWarden: superseded by CT 1000101.\n\nresolver');
});

test('a retired copy keeps its lineage line', async (t) => {
  const bench = new ActEnvironment(t);
  bench.pve.edit(101, { description: formatLineage(lineOf()) });
  await bench.run(
    retireOnline({ ...bench.context, guest: bench.world.container() }, bench.api, ORIGINAL, 'superseded.'),
  );
  assert.deepEqual(parseLineage(bench.pve.config(101).description), lineOf());
});
