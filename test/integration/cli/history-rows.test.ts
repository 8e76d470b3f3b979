import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mostNotable } from '../../../lib/cli/commands/history.ts';
import { historyOf } from '../../../lib/tell/views/history.ts';
import { draftOperation, elsewhere } from '../../support/state/fixtures.ts';

test('the backups of a night do not push a failover out of the table', () => {
  const rows = historyOf(
    Array.from({ length: 31 }, (_, at) => ({
      ...draftOperation('op-20261122T120300-a1b2c3', 'web', at),
      kind: at === 0 ? 'failover' : 'backup',
      status: 'done',
      lease: { ...elsewhere, heartbeatAt: at },
    })),
  );
  assert.deepEqual(mostNotable(rows, 20), [...rows.slice(0, 19), rows[30]]);
  assert.deepEqual(mostNotable(rows, 1), rows.slice(0, 1));
});
