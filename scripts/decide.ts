import { busyContainers } from '../lib/act/operation/running.ts';
import { viewProblems } from '../lib/decide/view-problems.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { planLine } from '../lib/cli/move.ts';
import { commonFlags, narrowFlags } from '../lib/cli/options.ts';
import { show, warn } from '../lib/cli/print.ts';
import { stateDir } from '../lib/cli/folders.ts';
import { narrow, openInventory } from '../lib/cli/session.ts';
import { copyProofs } from '../lib/decide/copy-proofs.ts';
import { decide } from '../lib/decide/decide.ts';
import { makePlan, planActs } from '../lib/decide/plan.ts';
import { EXIT, InconclusiveError } from '../lib/errors.ts';
import { freshObservation, LOOK } from '../lib/state/observation.ts';
import { openOperations } from '../lib/state/operations.ts';
import { savePlan } from '../lib/state/plans.ts';
import { openState } from '../lib/state/store.ts';
import { pauseLines } from '../lib/tell/brakes.ts';
import { explainCopies, explainDecision } from '../lib/tell/format.ts';
import { toJson } from '../lib/tell/json.ts';

export const decideCommand = defineCommand({
  flags: (y) =>
    narrowFlags(commonFlags(y))
      .option('explain', {
        type: 'boolean',
        default: false,
        describe:
          'show every gate with its evidence, what would open it, and what proves that other copies are off',
      })
      .example('$0 check && $0 decide --explain', 'decide on what was just seen')
      .example('$0 failover dns --plan 0123456789ab', 'execute exactly the plan that was printed'),
  async run(args, invocation) {
    const { runtime, io } = invocation;
    const inventory = await openInventory(args, invocation);
    const dir = stateDir(args, invocation);
    const state = openState(dir, { clock: runtime.clock });
    const operations = openOperations(dir, { clock: runtime.clock });
    const now = runtime.clock.now();
    const only = narrow(inventory, args.names, args.cluster);
    const observation = freshObservation(state.local, inventory, now);
    const since = operations
      .list()
      .operations.find(({ action, endedAt }) => action !== null && (endedAt ?? 0) > observation.at);
    if (since !== undefined)
      throw new InconclusiveError(
        `since the last look something was done for ${since.container} (${since.id})`,
        { hint: LOOK },
      );
    const { busy, underWay } = busyContainers({ operations, inventory });
    const decisions = decide({
      inventory,
      observation,
      state: state.read(),
      now: observation.at,
      busy,
      underWay,
    }).filter((d) => only?.has(d.container) ?? true);
    const plan = makePlan(inventory, decisions, now);
    const acts = planActs(plan);
    if (acts) savePlan(state.local, plan, now);
    if (args.json)
      io.out(toJson({ plan: acts ? plan.id : null, expiresAt: acts ? plan.expiresAt : null, decisions }));
    else {
      const copies = copyProofs({ inventory, observation, state: state.read(), now: observation.at });
      for (const decision of decisions) {
        const lines = explainDecision(decision);
        for (const line of args.explain
          ? [...lines, ...explainCopies(copies.get(decision.container) ?? [])]
          : lines.slice(0, 1))
          show(io, line);
      }
      if (acts) show(io, planLine(plan, 'NAME'));
    }
    const unseen = viewProblems({ inventory, observation, state: state.read() });
    warn(io, [...pauseLines(state.read(), now), ...unseen]);
    if (decisions.some((d) => d.kind === 'blocked')) return EXIT.blocked;
    if (acts) return EXIT.unhealthy;
    const unsure = unseen.length > 0 || decisions.some((d) => d.verdict.kind === 'inconclusive');
    return unsure ? EXIT.inconclusive : EXIT.ok;
  },
});
