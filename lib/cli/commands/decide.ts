/** `proxwarden decide`: decides on each guest's newest poll, and saves the plan. */

import { busyGuests } from '../../act/operation/running.ts';
import { copyProofs } from '../../decide/copy-proofs.ts';
import { managedGuests, decide } from '../../decide/decide.ts';
import { stoppingGate } from '../../decide/gate.ts';
import { makePlan, planHasActions } from '../../decide/plan.ts';
import { viewProblems } from '../../decide/view-problems.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Operation } from '../../model/operation.ts';
import { openLatestState } from '../../state/local-record.ts';
import { freshObservations, RUN_CHECK_HINT } from '../../state/observation.ts';
import { openOperations } from '../../state/operations.ts';
import { savePlan } from '../../state/plans.ts';
import { toJson } from '../../tell/formats/json.ts';
import { decisionText, explainCopies, explainDecision } from '../../tell/progress/format.ts';
import { pauseLines } from '../../tell/views/brakes.ts';
import { EXIT, InconclusiveError, type ExitCode } from '../../util/errors.ts';
import type { Invocation } from '../command.ts';
import { stateDir, type CommonArgs } from '../directories.ts';
import { isActionable, planLine } from '../move/move.ts';
import { openInventory } from '../open-inventory.ts';
import { selectGuests } from '../select-guests.ts';
import { printDryRun, printOut, printWarnings } from '../terminal/print.ts';

const UNCOUNTED = 'no failures have been counted yet; run `proxwarden check --count` to count them';

interface DecideArgs extends CommonArgs {
  readonly names: readonly string[];
  readonly cluster: string | undefined;
  readonly explain: boolean;
}

export async function runDecide(args: DecideArgs, invocation: Invocation): Promise<ExitCode> {
  const { runtime, io } = invocation;
  const inventory = await openInventory(args, invocation);
  const state = openLatestState(stateDir(args, invocation), runtime);
  const operations = openOperations(state.dir, { clock: runtime.clock });
  const now = runtime.clock.now();
  const only = selectGuests(inventory, args.names, args.cluster);
  const polls = freshObservations(state.local, inventory, now);
  const [newest] = polls;
  const actions = operations.list().operations.filter(({ action }) => action !== null);
  const endedAfter = ({ at }: Observation): Operation | undefined =>
    actions.find(({ endedAt }) => (endedAt ?? 0) > at);
  const since = endedAfter(newest);
  if (since !== undefined)
    throw new InconclusiveError(
      `the last poll is outdated because operation ${since.id} of ${since.container} has ended since`,
      { hint: RUN_CHECK_HINT },
    );
  const { busy, pendingCopies } = busyGuests({ operations, inventory });
  const usable = polls.filter((poll) => endedAfter(poll) === undefined);
  const pollOf = (name: string): Observation =>
    usable.find(({ probes }) => probes[name] !== undefined) ?? newest;
  const selected = managedGuests(inventory)
    .map(({ name }) => name)
    .filter((name) => only?.has(name) ?? true);
  const inputs = [...new Set(selected.map(pollOf))].map((observation) => ({
    inventory,
    observation,
    state: state.read(),
    now: observation.at,
    busy,
    pendingCopies,
  }));
  const decided = new Map(
    inputs
      .flatMap((input) => decide(input).filter((d) => pollOf(d.container) === input.observation))
      .map((d) => [d.container, d]),
  );
  const decisions = selected.flatMap((name) => decided.get(name) ?? []);
  const plan = makePlan(inventory, decisions, now);
  const acts = planHasActions(plan);
  if (acts) savePlan(state.local, plan, now);
  if (args.json)
    io.out(toJson({ plan: acts ? plan.id : null, expiresAt: acts ? plan.expiresAt : null, decisions }));
  else {
    printDryRun(io);
    const copies = new Map(
      inputs.flatMap((input) =>
        [...copyProofs(input)].filter(([name]) => pollOf(name) === input.observation),
      ),
    );
    for (const decision of decisions) {
      const lines = args.explain
        ? [
            ...explainDecision(decision, true),
            ...explainCopies(copies.get(decision.container) ?? [], decision),
          ]
        : [decisionText(decision, true)];
      for (const line of lines) printOut(io, line);
    }
    const names = decisions.filter(isActionable).map(({ container }) => container);
    if (acts) printOut(io, planLine(plan, names.join(' ')));
  }
  const unseen = [...new Set(inputs.flatMap((input) => viewProblems(input)))];
  const isUncounted = decisions.some(
    (d) =>
      d.verdict.kind === 'unhealthy' &&
      (state.read().containers[d.container]?.failures ?? 0) === 0 &&
      d.kind === 'wait' &&
      stoppingGate(d) === undefined,
  );
  printWarnings(io, [...pauseLines(state.read(), now), ...unseen, ...(isUncounted ? [UNCOUNTED] : [])]);
  if (decisions.some((d) => d.kind === 'blocked')) return EXIT.blocked;
  if (acts) return EXIT.unhealthy;
  const unsure = unseen.length > 0 || decisions.some((d) => d.verdict.kind === 'inconclusive');
  return unsure ? EXIT.inconclusive : EXIT.ok;
}
