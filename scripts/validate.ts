import { commonFlags } from '../lib/cli/arguments/options.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { runValidate } from '../lib/cli/commands/validate.ts';
import { runIfMain } from './run-if-main.ts';

export const validate = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .option('schema', {
        type: 'boolean',
        default: false,
        describe: 'print the JSON Schema, for completion and validation in editors',
      })
      .option('against', {
        type: 'string',
        requiresArg: true,
        describe:
          'compare with another version of the inventory (a directory or git ref), and list the changes in protection',
      })
      .option('markdown', {
        type: 'boolean',
        default: false,
        describe: 'with --against: in Markdown, for a comment on a pull request',
      })
      .example('$0 validate --against origin/main', 'summarize what a pull request would change')
      .example('$0 validate --inventory inventory/example', 'list all problems with file, line and column'),
  run: (args, invocation) => runValidate(args, invocation),
});

runIfMain(import.meta.url);
