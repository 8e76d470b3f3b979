/** A failed read is unknown: it proves neither that something is absent, nor that it is well. */

import { describe, test } from 'node:test';
import type { Stage } from '../../scenarios/harness/stage.ts';
import { carryOut } from '../../scenarios/harness/steps.ts';
import { play } from './play.ts';

const FAILURES = ['500 read failed', '595 No route to host', 'nothing'] as const;

/** The owner starts VM 201 while the start gate of its copy reads it, and the read of its tasks fails once. */
function startOriginalAtGate(stage: Stage, failure: string): void {
  const serve = stage.labs.serve.bind(stage.labs);
  let isStarted = false;
  stage.labs.serve = async (node, request, runner) => {
    const isRestored = stage.labs.containers().some(({ vmid }) => vmid === 1000201);
    if (!isStarted && isRestored && request.path.includes('/nodes/pve1/qemu/201/')) {
      isStarted = true;
      await stage.lab.admin('POST', '/nodes/pve1/qemu/201/status/start', []);
      await carryOut(stage, `1 times /GET .nodes.pve1.tasks.vmid=201/ answers ${failure}`);
    }
    return serve(node, request, runner);
  };
}

for (const failure of FAILURES)
  describe(`a read that answers ${failure}`, () => {
    test('hides no start in progress from the start gate', () =>
      play('vm-planned-move', [
        'cron',
        (stage) => startOriginalAtGate(stage, failure),
        'run failover home --planned',
        'expect 0 calls of /1000201.status.start/',
        'expect running home on pve1',
      ]));
  });
