/** Checks whether the copy serves people, by asking from outside as they do. */
import { ctOrVm } from '../../model/guest-kind.ts';
import { anyAnswer } from '../../decide/health/answers.ts';
import { usualStartMs } from '../../decide/health/starts.ts';
import { probesPass } from '../../decide/health/verdict.ts';
import type { ProbeResult } from '../../model/observation.ts';
import { isOnlySeenToRun, ONLY_RUNS } from '../../model/only-runs.ts';
import { FailedError, rethrowUnlessRequestFailed } from '../../errors.ts';
import { probeAll } from '../../observe/prober.ts';
import type { StepRecord } from '../../model/operation.ts';
import { progressOf } from '../operation/progress.ts';
import type { Copy } from './copy.ts';
import { knownTimes } from '../operation/journals.ts';
import type { OperationContext } from '../operation/steps.ts';
import { AnswersOtherwise } from '../operation/outcome.ts';
import type { StepNote } from '../../model/step-note.ts';
import { markVerified } from '../../model/phase.ts';

const VERIFY_EVERY_MS = 1_000;
/** A copy that has stayed up for this long has come back, and not only been started. */
export const STAYS_UP_MS = 10_000;

/**
 * Waits for success, which means that the service answers: PVE says that the copy runs on the target, and the container's own
 * probes pass (rule 8).
 */
export async function verifyCopy(
  context: OperationContext,
  { name: step }: Pick<StepRecord, 'name'>,
  copy: Copy,
): Promise<StepNote> {
  const { op, container, runtime, signal } = context;
  const begun = runtime.clock.now();
  const usualMs = usualStartMs(context.state.read().containers[op.container] ?? {});
  const until = begun + Math.max(container.failover.verifyMs, usualMs ?? 0);
  const isOnlySeen = isOnlySeenToRun(container);
  const expected = isOnlySeen ? STAYS_UP_MS : knownTimes(context).verify(op.container, copy.type);
  let passingSince: number | null = null;
  for (;;) {
    const probes = await probeOnce(context, copy);
    const detail = await readStatus(context, copy);
    const now = runtime.clock.now();
    passingSince =
      detail?.status === 'running' && probesPass(container, probes) ? (passingSince ?? now) : null;
    if (passingSince !== null && now - passingSince >= (isOnlySeen ? STAYS_UP_MS : 0)) {
      markVerified(op, now);
      if (isOnlySeen)
        return {
          note: `${ctOrVm(copy)} runs on ${copy.node} and stays up; ${ONLY_RUNS}`,
          result: 'only-runs',
        };
      return `${ctOrVm(copy)} runs on ${copy.node}, ${probes.filter((p) => p.ok).length} of ${probes.length} probes pass`;
    }
    if (passingSince === null && now >= until) {
      const bad = probes.find((p) => !p.ok);
      if (detail?.status === 'running' && anyAnswer(container, probes) !== null)
        throw new AnswersOtherwise(
          `${ctOrVm(copy)} runs on ${copy.node} and answers, but not as its checks want${bad === undefined ? '' : ` (${bad.probe}: ${bad.reason})`}`,
        );
      throw new FailedError(
        `${ctOrVm(copy)} on ${copy.node} is ${detail?.status ?? 'of unknown state'}${bad === undefined ? '' : `, and ${bad.probe}: ${bad.reason}`}`,
      );
    }
    context.teller.tell({
      kind: 'step-progress',
      operation: op.id,
      container: op.container,
      step,
      ...progressOf({
        elapsedMs: runtime.clock.now() - begun,
        expectedMs: expected,
        doing: `${ctOrVm(copy)} is ${detail?.status ?? 'of unknown state'}, ${probes.filter((p) => p.ok).length} of ${probes.length} probes pass`,
      }),
    });
    await runtime.clock.sleep(VERIFY_EVERY_MS, signal);
  }
}

/** The copy as its node says; undefined when the node doesn't answer now, which says nothing about the copy yet. */
async function readStatus({ apis, signal }: OperationContext, copy: Copy) {
  try {
    return await apis.get(copy.cluster)?.guestDetail(copy.node, copy.vmid, { signal });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return undefined;
  }
}

/** Asks the container's checks once. `at`: the copy whose guest agent is asked; undefined: the current one. */
export async function probeOnce(
  { container, runtime, signal }: Pick<OperationContext, 'container' | 'runtime' | 'signal'>,
  at?: Copy,
): Promise<readonly ProbeResult[]> {
  const jobs = container.checks.map((spec) => ({
    key: container.name,
    spec: 'container' in spec && at !== undefined ? { ...spec, at } : spec,
  }));
  const results = await probeAll(jobs, (spec, inner) => runtime.probe(spec, inner), {
    clock: runtime.clock,
    signal,
  });
  return results.get(container.name) ?? [];
}
