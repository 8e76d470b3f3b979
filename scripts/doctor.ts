import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags, guestFilterFlags } from '../lib/cli/arguments/options.ts';
import { runDoctor } from '../lib/features/doctor/cli/doctor.ts';

export const doctor = defineCommand({
  flags: (y) =>
    guestFilterFlags(commonFlags(y))
      .example('$0 doctor', 'what is wrong, how to mend it, and what would happen if a node died')
      .example('$0 doctor dns --json', 'one guest, for a program; every finding has a stable id')
      .epilogue(
        'exit code: 0 nothing to fix, 3 warnings or failures (except a missing alert target), 1 no cluster could be reached',
      ),
  run: (args, invocation) => runDoctor(args, invocation),
});
