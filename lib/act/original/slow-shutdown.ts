/**
 * Waits for a shutdown that outlasts its task. The guest goes on shutting down, so a rollback would find it running,
 * start nothing, and leave it to power off afterwards.
 */

import { IGNORED_AFTER_MS } from '../../decide/health/shutting-down.ts';
import { probesPass } from '../../decide/health/verdict.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { StepRecord } from '../../model/operation.ts';
import { guestStep, onNode } from '../../model/steps/steps.ts';
import type { PveApi } from '../../pve/api.ts';
import { advice } from '../../util/advice.ts';
import { FailedError, orUnknown } from '../../util/errors.ts';
import { pollUntil } from '../../util/poll.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import { probeOnce } from '../operation/recheck.ts';
import type { OperationContext } from '../operation/steps.ts';

const POLL_INTERVAL_MS = 5_000;
/** Applies if `rebootGrace` is shorter. Home Assistant OS may need seven minutes. */
const MIN_LIMIT_MS = 10 * MINUTE_MS;

/** Returns whether the guest has stopped; false: it passes its checks. Throws FailedError if it does neither in time. */
export async function waitForSlowShutdown(
  context: OperationContext,
  { task, startedAt }: StepRecord,
  api: PveApi,
  copy: GuestDetail,
): Promise<boolean> {
  const { guest, op, reporter, runtime, signal } = context;
  const { node, vmid } = copy;
  const limitMs = Math.max(guest.rebootGraceMs, MIN_LIMIT_MS);
  const elapsedMs = (): number => runtime.clock.now() - (task?.requestedAt ?? startedAt);
  const text = `${guestLabel(copy)} has not shut down yet; waiting for at most ${formatDuration(limitMs)} in total`;
  reporter.report({ kind: 'note', level: 'info', container: op.container, text });
  const state = await pollUntil(runtime.clock, signal, {
    what: `${guestLabel(copy)} to shut down`,
    everyMs: POLL_INTERVAL_MS,
    limitMs: limitMs - elapsedMs(),
    async read() {
      const now = await orUnknown(api.guestDetail(node, vmid, { signal }), signal);
      if (now?.status === 'stopped') return 'stopped';
      const isDue = elapsedMs() >= IGNORED_AFTER_MS;
      return isDue && probesPass(guest, await probeOnce(context)) ? 'serving' : 'stopping';
    },
    isDone: (seen) => seen !== 'stopping',
  });
  if (state !== 'stopping') return state === 'stopped';
  throw new FailedError(
    `${guestLabel(copy)} on ${node} has not shut down within ${formatDuration(limitMs)}, and fails its checks`,
    {
      hint: advice`check the console of ${guestLabel(copy)}. If it hangs, run ${onNode(node, guestStep(copy, 'stop'))}, which gives it no time to save its data. Once it is off, run ${onNode(node, guestStep(copy, 'start'))}`,
    },
  );
}
