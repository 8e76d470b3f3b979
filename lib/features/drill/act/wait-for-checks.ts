/** Waits until a network-isolated test copy passes its guest's checks (check-transports.ts). */

import { progressOf } from '../../../act/operation/progress.ts';
import type { OperationContext } from '../../../act/operation/steps.ts';
import { STATUS_ONLY_TEXT } from '../../../model/inventory/status-only-check.ts';
import type { StepRecord } from '../../../model/operation.ts';
import { FailedError } from '../../../util/errors.ts';
import { addressesOfVm, toIsolatedCheck, type IsolatedCheck } from '../decide/isolated-checks.ts';
import { AGENT_NOT_RESPONDING } from './agent-check.ts';
import { originalAgentResponds, lxcTransport, vmTransport } from './check-transports.ts';
import type { DrillPlan } from './plan.ts';

/** Debian waits a minute for a DHCP lease that never comes (recorded on 9.1). */
const MIN_WAIT_MS = 120_000;
const RETRY_MS = 1_000;

/** A failure of the guest, not of the test procedure. */
export class DrillFailedError extends FailedError {}

export interface DrillCheckResult {
  readonly answers: boolean;
  /** Checks that could not be run, or that target something other than the guest. */
  readonly unasked: readonly string[];
  /** The result, in a sentence. */
  readonly note: string;
}

/** Throws DrillFailedError if a check of the guest itself does not pass in time. Propagates the errors of `look`. */
export async function waitForDrillChecks(
  context: OperationContext,
  { name: step }: StepRecord,
  plan: DrillPlan,
  look: () => void,
): Promise<DrillCheckResult> {
  const { copy, backup } = plan;
  const { op, guest, runtime, reporter, signal } = context;
  const { clock } = runtime;
  const isVm = copy.type === 'qemu';
  const ips = isVm ? addressesOfVm(guest, backup) : (backup.archived?.ips ?? []);
  // Such a check passes if the copy stays up.
  const labels = guest.checks.filter(({ kind }) => kind !== 'runs').map(({ label }) => label);
  const none = (why: string): DrillCheckResult => ({
    answers: false,
    unasked: labels,
    note: `service not checked: ${why}`,
  });
  if (labels.length === 0) return none(STATUS_ONLY_TEXT);
  const transport = await (isVm ? vmTransport(context, plan, ips) : lxcTransport(context, plan));
  if (typeof transport === 'string') return none(transport);
  const checks = guest.checks
    .flatMap((spec) => toIsolatedCheck(spec, ips, { isVm }) ?? [])
    .filter((check) => transport.supports(check))
    .map((check) => ({ ...check, sure: check.sure && !transport.isVague }));
  if (checks.length === 0)
    return none(`no check ${isVm ? 'can run against the isolated VM' : 'targets the container itself'}`);
  const begun = clock.now();
  const limitMs = Math.max(guest.failover.verifyMs, MIN_WAIT_MS);
  const passed = new Set<IsolatedCheck>();
  const failures = new Map<IsolatedCheck, string>();
  /**
   * Checks that the agent refuses, or for which the guest has no program. This is known once the guest has booted, and
   * doesn't change.
   */
  const silent = new Set<IsolatedCheck>();
  const barred = new Map<IsolatedCheck, string>();
  const wanted = (): IsolatedCheck[] => checks.filter((question) => question.sure && !barred.has(question));
  const enough = (): boolean =>
    guest.require === 'any' || wanted().length === 0
      ? passed.size > 0
      : wanted().every((check) => passed.has(check));
  for (;;) {
    for (const check of checks.filter((question) => !passed.has(question) && !barred.has(question))) {
      look();
      const asked = await transport.ask(check);
      if ('unable' in asked && isVm) {
        barred.set(check, asked.unable);
        if (barred.size === checks.length) return none(asked.unable);
        continue;
      }
      if ('unable' in asked && passed.size + failures.size === 0) return none(asked.unable);
      const failure = 'unable' in asked ? asked.unable : asked.flaw;
      if (failure === null) passed.add(check);
      else failures.set(check, failure);
      if ('isAgentSilent' in asked) silent.add(check);
      else silent.delete(check);
    }
    const elapsedMs = clock.now() - begun;
    if (enough()) {
      const asked = checks.filter((question) => passed.has(question)).map(({ spec }) => spec.label);
      return {
        answers: true,
        unasked: labels.filter((label) => !asked.includes(label)),
        note: `checks passed: ${asked.join(', ')}`,
      };
    }
    const [bad] = wanted().filter((check) => !passed.has(check));
    if (elapsedMs >= limitMs) {
      if (bad === undefined) return none('no check passed, but the checks may target another machine');
      if (silent.has(bad) && !(await originalAgentResponds(context))) return none(AGENT_NOT_RESPONDING);
      const why = `its check fails without a network (${bad.spec.label}: ${failures.get(bad) ?? 'no response'})`;
      if (guest.needsNetwork === true)
        return { answers: false, unasked: labels, note: `as expected (drill: { expect: starts }), ${why}` };
      throw new DrillFailedError(
        `the copy started, but ${why}; if the service depends on other machines, set drill: { expect: starts }`,
      );
    }
    reporter.report({
      kind: 'step-progress',
      operation: op.id,
      container: op.container,
      step,
      ...progressOf({
        elapsedMs,
        expectedMs: null,
        doing: `${passed.size} of ${checks.length} checks pass`,
      }),
    });
    await clock.sleep(RETRY_MS, signal);
  }
}
