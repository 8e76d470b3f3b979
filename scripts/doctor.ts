import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runDoctor } from '../lib/features/doctor/cli/doctor.ts';
import { runIfMain } from './run-if-main.ts';

export const doctor = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .example('$0 doctor', 'list problems and their fixes, and predict the effect of a node failure')
      .example('$0 doctor --verbose', 'also show the advice of each note, every check and every prediction')
      .example('$0 doctor dns --json', 'print the findings for one guest as JSON, each with a stable id')
      .epilogue(
        'Exit codes: 0 if there is nothing to fix, 3 for warnings or failures (except a missing notification target), 1 if no cluster could be reached.',
      ),
  run: (args, invocation) => runDoctor(args, invocation),
});

runIfMain(import.meta.url);
