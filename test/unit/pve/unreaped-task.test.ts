import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import { waitForTask } from '../../../lib/pve/task.ts';
import { PveError } from '../../../lib/util/errors.ts';
import { UPID } from '../../support/pve/harness.ts';

for (const [log, expected] of [
  [['TASK OK'], 'OK'],
  [['TASK WARNINGS: 2'], 'WARNINGS: 2'],
  [['TASK ERROR: no space'], 'refused'],
  [['INFO: TASK OK'], 'unknown'],
  [['TASK OK', 'extracting'], 'unknown'],
] as const)
  test(`a task that shows as running, with the log "${log.join(', ')}", ends as ${expected}`, async () => {
    const clock = new VirtualClock();
    const api: Parameters<typeof waitForTask>[0] = {
      taskStatus: async (upid) => ({ upid, node: 'pve1', running: true, exitstatus: null }),
      taskLog: async (_, options) => log.slice(options?.start).slice(0, 1),
    };
    const ended = waitForTask(api, UPID, { clock, limitMs: 60_000 }).then(
      ({ exitstatus }) => exitstatus,
      (error: unknown) => (error instanceof PveError ? error.outcome : error),
    );
    assert.equal(await clock.run(ended), expected);
  });
