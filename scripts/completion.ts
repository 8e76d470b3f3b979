import { commonFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runCompletion } from '../lib/cli/commands/completion.ts';
import { runIfMain } from './run-if-main.ts';

export const completion = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .positional('shell', {
        choices: ['bash', 'zsh', 'fish'] as const,
        demandOption: true,
        describe: 'your shell',
      })
      .example('source <($0 completion bash)', 'in ~/.bashrc; the same for zsh')
      .example('$0 completion fish | source', 'in ~/.config/fish/config.fish'),
  run: (args, invocation) => runCompletion(args, invocation),
});

runIfMain(import.meta.url);
