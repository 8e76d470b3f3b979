/** Gives the calls and checks of a home the durations that they have on real nodes. */

import { createHash } from 'node:crypto';
import type { Stage } from '../../../support/harness/stage.ts';

const FASTEST_MS = 20;
const SLOWEST_CALL_MS = 4000;

/**
 * Half of the calls take less than 35 ms, and one in 130 more than a second. On a node that backs up or restores a guest,
 * they take five times as long. The response is made first, so it can arrive out of date.
 */
export function addDelays({ labs, lab, clock, network }: Stage, seed: string): void {
  let drawn = 0;
  const draw = (isBusy: boolean, mostMs: number): number => {
    const hash = createHash('md5').update(`${seed} ${(drawn += 1)}`);
    const chance = hash.digest().readUInt32BE() / 2 ** 32;
    return Math.round(Math.min(mostMs, ((isBusy ? 5 : 1) * FASTEST_MS) / chance ** 0.8));
  };
  const serve = labs.serve.bind(labs);
  labs.serve = async (node, request, runner) => {
    const about = /nodes\/(\w+)/.exec(request.path)?.[1] ?? node;
    const ms = draw(lab.busyNodes.includes(about), SLOWEST_CALL_MS);
    const response = await serve(node, request, runner);
    await runner.alive(clock.sleep(ms));
    return response;
  };
  // A check that passes never exceeds its timeout.
  network.latencyMs = ({ timeoutMs }) => draw(lab.busyNodes.length > 0, 0.8 * timeoutMs);
}
