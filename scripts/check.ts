import { busyContainers } from '../lib/act/operation/running.ts';
import { foldObservation } from '../lib/act/run/update-state.ts';
import { handsOff, verdictExitCode } from '../lib/act/exit-code.ts';
import { endpointProblems, viewProblems } from '../lib/decide/view-problems.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { warn } from '../lib/cli/print.ts';
import { commonFlags, narrowFlags } from '../lib/cli/options.ts';
import { narrow, openSession } from '../lib/cli/session.ts';
import { decide } from '../lib/decide/decide.ts';
import { observe } from '../lib/observe/observe.ts';
import { writeObservation } from '../lib/state/observation.ts';
import { pauseLines } from '../lib/tell/brakes.ts';
import { statusList, statusRows } from '../lib/tell/status-table.ts';
import { EXIT } from '../lib/errors.ts';
import { toJson } from '../lib/tell/json.ts';

export const check = defineCommand({
  flags: (y) =>
    narrowFlags(commonFlags(y))
      .option('count', {
        type: 'boolean',
        default: false,
        describe: 'count failures, as the timer’s runs do',
      })
      .example('$0 check', 'look at everything, and count nothing')
      .example('$0 check dns --json', 'one guest, for a program'),
  async run(args, invocation) {
    const session = await openSession(args, invocation);
    try {
      const { inventory, state, apis, runtime, signal } = session;
      const only = narrow(inventory, args.names, args.cluster);
      const observation = await observe({ inventory, state: state.read(), apis, runtime, signal, only });
      const folded = await foldObservation(session, observation, { count: args.count });
      if (only === undefined) writeObservation(state.local, observation);
      const now = runtime.clock.now();
      const decisions = decide({
        inventory,
        observation,
        state: folded,
        now,
        busy: new Map(),
        underWay: [],
      }).filter((d) => only?.has(d.container) ?? true);
      // The table shows the verdicts of this look, whether they were counted or not.
      const shown = structuredClone(folded);
      for (const d of decisions) {
        const record = shown.containers[d.container];
        if (record !== undefined) record.verdict = d.verdict;
      }
      const { cut } = busyContainers(session);
      const rows = statusRows(inventory, shown, observation, cut, now).filter(
        (r) => only?.has(r.container) ?? true,
      );
      const problems = viewProblems({ inventory, observation, state: folded });
      const endpoints = endpointProblems(observation);
      invocation.io.out(
        args.json
          ? toJson({
              at: observation.at,
              paused: folded.paused,
              containers: rows,
              canaries: observation.canaries,
              probes: observation.probes,
              problems,
              endpoints,
            })
          : statusList(rows, invocation.io.columns),
      );
      warn(invocation.io, [...pauseLines(folded, now), ...problems, ...endpoints]);
      const verdicts = verdictExitCode(decisions);
      const code = verdicts === EXIT.ok && handsOff(folded, decisions).length > 0 ? EXIT.blocked : verdicts;
      return code === EXIT.ok && problems.length > 0 ? EXIT.inconclusive : code;
    } finally {
      await session.close();
    }
  },
});
