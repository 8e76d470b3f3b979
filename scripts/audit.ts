import { defineCommand } from '../lib/cli/command.ts';
import { lookClosely } from '../lib/cli/examine.ts';
import { lookAsIf } from '../lib/cli/look-as-if.ts';
import { commonFlags, narrowFlags } from '../lib/cli/options.ts';
import { show, warn } from '../lib/cli/print.ts';
import { stateDir } from '../lib/cli/folders.ts';
import { narrow, openInventory } from '../lib/cli/session.ts';
import { EXIT, FailedError } from '../lib/errors.ts';
import { loadInventory } from '../lib/inventory/load.ts';
import { readVersion } from '../lib/inventory/version.ts';
import { auditChanges, auditChangesMarkdown, auditChangesText } from '../lib/tell/audit/changes.ts';
import { auditOf, bootRisks, staysDown, stepsToLess } from '../lib/tell/audit/model.ts';
import { auditMarkdown, auditText } from '../lib/tell/audit/text.ts';
import { toJson } from '../lib/tell/json.ts';

export const audit = defineCommand({
  flags: (y) =>
    narrowFlags(commonFlags(y))
      .option('markdown', {
        type: 'boolean',
        default: false,
        describe: 'in Markdown, for a wiki or the summary of a job',
      })
      .option('with', {
        type: 'string',
        requiresArg: true,
        describe:
          'another version of the inventory, a folder or a git ref: say what it would change; nothing of it is run',
      })
      .example('$0 audit', 'every node: what comes back where, how soon, and what would stay down')
      .example('$0 audit --json', 'every guest, for a program')
      .example('$0 audit --with origin/new-nas', 'what a change would do to all that, before it is merged')
      .epilogue(
        'exit code: 0 every protected guest comes back, 3 one would stay down (--with: because of the change), 1 no cluster could be reached',
      ),
  async run(args, invocation) {
    const { io } = invocation;
    const inventory = await openInventory(args, invocation);
    const only = narrow(inventory, args.names, args.cluster);
    const input = { inventory, stateDir: stateDir(args, invocation), cluster: args.cluster, only };
    const { facts, diagnosis } = await lookClosely(input, invocation);
    if (diagnosis.blind)
      throw new FailedError('no cluster can be seen, so nothing can be said of its nodes', {
        hint: '`proxwarden doctor` says why',
      });
    warn(io, inventory.warnings);
    const nodes = auditOf({ ...diagnosis, observation: facts.observation, only, now: facts.at });
    if (args.with !== undefined) {
      const { runtime, signal, cwd } = invocation;
      const wanted = { version: args.with, flag: '--with', dir: inventory.dir, cwd };
      const then = await readVersion(wanted, runtime, signal, (folder) =>
        loadInventory(folder, { env: runtime.env }),
      );
      const other = await lookAsIf(then, input, invocation);
      const changes = auditChanges(
        nodes,
        auditOf({ ...other.diagnosis, observation: other.facts.observation, only, now: other.facts.at }),
      );
      if (args.json) io.out(toJson({ at: facts.at, changes }));
      else if (args.markdown) io.out(auditChangesMarkdown(changes));
      else for (const line of auditChangesText(changes)) show(io, line);
      return changes.some(({ kind }) => kind === 'worse') ? EXIT.unhealthy : EXIT.ok;
    }
    const steps = stepsToLess(diagnosis.findings);
    const risks = bootRisks(diagnosis.findings);
    io.out(
      args.json
        ? toJson({ at: facts.at, nodes, toLoseLess: steps, risks })
        : args.markdown
          ? auditMarkdown(nodes, steps, risks)
          : auditText(nodes, io.tty ? io.columns : Infinity, steps, risks),
    );
    return staysDown(nodes).length === 0 ? EXIT.ok : EXIT.unhealthy;
  },
});
