import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { runValidate } from '../lib/cli/commands/validate.ts';

export const validate = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .option('schema', {
        type: 'boolean',
        default: false,
        describe: 'print the JSON Schema that makes editors complete and check',
      })
      .option('against', {
        type: 'string',
        requiresArg: true,
        describe:
          'another version of the inventory, a folder or a git ref: say which guests gain, lose or change protection',
      })
      .option('markdown', {
        type: 'boolean',
        default: false,
        describe: 'with --against: in Markdown, for a comment on a pull request',
      })
      .example('$0 validate --against origin/main', 'what a pull request would change, in words')
      .example(
        '$0 validate --inventory inventory/example',
        'every problem at once, with file, line and column',
      ),
  run: (args, invocation) => runValidate(args, invocation),
});
