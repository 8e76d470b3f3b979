/** The state keeps the entry of a failed-over guest, in case the inventory loses it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storedGuests } from '../../../lib/decide/copies/removed-guests.ts';
import { playHome } from '../../support/harness/one-guest.ts';

for (const restoreVia of ['api', 'auto', 'shell'])
  test(`the stored entry can be read back with restoreVia: ${restoreVia}`, () =>
    playHome({ failover: `restoreVia: ${restoreVia}`, more: 'shell: { ssh: { user: root } }' }, [
      'cron',
      'run failover web --planned --yes',
      'cron',
      (stage) => {
        const [web] = storedGuests({ guests: {} }, stage.state());
        assert.equal(web?.failover.restoreVia, restoreVia);
      },
    ]));
