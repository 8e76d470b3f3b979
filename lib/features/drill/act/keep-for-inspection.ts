/** Keeps a test copy for a while, so that an operator can inspect it. */

import { runStep, type OperationContext } from '../../../act/operation/steps.ts';
import type { AttemptCopy } from '../../../model/copies/attempt-copy.ts';
import { formatDuration } from '../../../util/units.ts';

export const INSPECTION_STEP = { name: 'kept' };
const REPORT_INTERVAL_MS = 1_000;

/** Resolves after `keepMs`, when `isOver` returns true, or when the signal aborts. */
export async function keepForInspection(
  context: OperationContext,
  { node, vmid, type }: AttemptCopy,
  keepMs: number,
  isOver: () => boolean,
): Promise<void> {
  const { op, runtime, reporter, signal } = context;
  const { clock } = runtime;
  const begun = clock.now();
  const accessHint =
    type === 'qemu'
      ? `open the console of VM ${vmid} in the web interface`
      : `run \`pct enter ${vmid}\` on ${node}`;
  async function stay(): Promise<string> {
    for (;;) {
      const spent = clock.now() - begun;
      if (spent >= keepMs || isOver() || signal?.aborted === true)
        return `the copy was available for inspection for ${formatDuration(spent)}`;
      const remainingMs = keepMs - spent;
      reporter.report({
        kind: 'step-progress',
        operation: op.id,
        container: op.container,
        step: INSPECTION_STEP.name,
        percent: null,
        remainingMs,
        estimated: false,
        text: `${accessHint}; ${formatDuration(remainingMs)} left, press Ctrl-C to finish`,
      });
      await clock.sleep(REPORT_INTERVAL_MS, signal).catch((error: unknown) => {
        if (signal?.aborted !== true) throw error;
      });
    }
  }
  // Ctrl-C ends this step, but not the test.
  await runStep({ ...context, signal: undefined }, { ...INSPECTION_STEP, run: stay });
}
