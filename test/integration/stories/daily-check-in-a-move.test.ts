/** The daily check waits for a move, whose half-done state would look like a lost protection. */

import assert from 'node:assert/strict';
import { DAY_MS, MINUTE_MS } from '../../../lib/util/units.ts';
import { story } from '../../compare/directed.ts';

for (const setup of ['cron', 'init'] as const)
  story(
    `the daily check is due during a planned move (${setup})`,
    { setup, nodes: 3, gigabytes: 60 },
    async (play) => {
      await play.minutes(23 * 60);
      const checkedAt = (): number => play.stage.state().ahead?.at ?? assert.fail();
      const before = checkedAt();
      await play.until(before + DAY_MS - 6 * MINUTE_MS);
      const received = play.listen();
      await play.run('failover web --planned');
      const movedAt = play.now;
      assert.ok(movedAt > before + DAY_MS + 10 * MINUTE_MS);
      assert.equal(checkedAt(), before);
      await play.minutes(20);
      assert.ok(checkedAt() >= movedAt);
      assert.deepEqual(
        received().filter(({ title }) => /would not|at risk/.test(title)),
        [],
      );
    },
  );
