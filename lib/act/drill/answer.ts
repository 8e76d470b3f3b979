/** Waits for the first answer of a test copy, which is asked its container's own checks without a network (ways.ts). */
import { addressesOfVm, questionOf, type Question } from '../../decide/drill/questions.ts';
import { FailedError } from '../../errors.ts';
import { ONLY_RUNS } from '../../model/only-runs.ts';
import type { StepRecord } from '../../model/operation.ts';
import { progressOf } from '../operation/progress.ts';
import type { OperationContext } from '../operation/steps.ts';
import { SILENT } from './ask-agent.ts';
import type { DrillPlan } from './plan.ts';
import { answersAtHome, containerWay, vmWay } from './ways.ts';

/** Debian waits a minute for an address that DHCP does not give (recorded on 9.1). */
const LEAST_MS = 120_000;
const AGAIN_MS = 1_000;

/** The failure is the container's, and not the test's. */
export class WouldNotCome extends FailedError {}

export interface Answer {
  readonly answers: boolean;
  /** Checks that could not be asked, or that ask something else than the container. */
  readonly unasked: readonly string[];
  /** The result, in a sentence. */
  readonly note: string;
}

/** Throws WouldNotCome when a check that goes to the container itself does not pass in time, and the errors of `look`. */
export async function firstAnswer(
  context: OperationContext,
  { name: step }: StepRecord,
  plan: DrillPlan,
  look: () => void,
): Promise<Answer> {
  const { copy, backup } = plan;
  const { op, container, runtime, teller, signal } = context;
  const { clock } = runtime;
  const isVm = copy.type === 'qemu';
  const ips = isVm ? addressesOfVm(container, backup) : (backup.archived?.ips ?? []);
  // Such a check passes if the copy stays up.
  const labels = container.checks.filter(({ kind }) => kind !== 'runs').map(({ label }) => label);
  const none = (why: string): Answer => ({
    answers: false,
    unasked: labels,
    note: `its checks are not asked: ${why}`,
  });
  if (labels.length === 0) return none(ONLY_RUNS);
  const way = await (isVm ? vmWay(context, plan, ips) : containerWay(context, plan));
  if (typeof way === 'string') return none(way);
  const questions = container.checks
    .flatMap((spec) => questionOf(spec, ips, { isVm }) ?? [])
    .filter((question) => way.mayAsk(question))
    .map((question) => ({ ...question, sure: question.sure && !way.isVague }));
  if (questions.length === 0)
    return none(`none of them ${isVm ? 'can be asked there' : 'goes to the container itself'}`);
  const begun = clock.now();
  const limitMs = Math.max(container.failover.verifyMs, LEAST_MS);
  const passed = new Set<Question>();
  const flaws = new Map<Question, string>();
  /** Checks that the agent refuses, or for which the system has no program. This is known once the system is up, and doesn't change. */
  const silent = new Set<Question>();
  const barred = new Map<Question, string>();
  const wanted = (): Question[] => questions.filter((one) => one.sure && !barred.has(one));
  const enough = (): boolean =>
    container.require === 'any' || wanted().length === 0
      ? passed.size > 0
      : wanted().every((question) => passed.has(question));
  for (;;) {
    for (const question of questions.filter((one) => !passed.has(one) && !barred.has(one))) {
      look();
      const asked = await way.ask(question);
      if ('unable' in asked && isVm) {
        barred.set(question, asked.unable);
        if (barred.size === questions.length) return none(asked.unable);
        continue;
      }
      if ('unable' in asked && passed.size + flaws.size === 0) return none(asked.unable);
      const flaw = 'unable' in asked ? asked.unable : asked.flaw;
      if (flaw === null) passed.add(question);
      else flaws.set(question, flaw);
      if ('isAgentSilent' in asked) silent.add(question);
      else silent.delete(question);
    }
    const elapsedMs = clock.now() - begun;
    if (enough()) {
      const asked = questions.filter((one) => passed.has(one)).map(({ spec }) => spec.label);
      return {
        answers: true,
        unasked: labels.filter((label) => !asked.includes(label)),
        note: `it answers: ${asked.join(', ')}`,
      };
    }
    const [bad] = wanted().filter((one) => !passed.has(one));
    if (elapsedMs >= limitMs) {
      if (bad === undefined) return none('none of them has passed, and they may ask something else');
      if (silent.has(bad) && !(await answersAtHome(context))) return none(SILENT);
      const why = `without a network its check does not pass: ${bad.spec.label}: ${flaws.get(bad) ?? 'no answer'}`;
      if (container.needsNetwork === true)
        return { answers: false, unasked: labels, note: `as expected (drill: { expect: starts }), ${why}` };
      throw new WouldNotCome(
        `it started, and ${why} (if it needs other machines to start, write drill: { expect: starts })`,
      );
    }
    teller.tell({
      kind: 'step-progress',
      operation: op.id,
      container: op.container,
      step,
      ...progressOf({
        elapsedMs,
        expectedMs: null,
        doing: `${passed.size} of ${questions.length} checks pass`,
      }),
    });
    await clock.sleep(AGAIN_MS, signal);
  }
}
