import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/options.ts';
import { askerAt } from '../lib/cli/ask.ts';
import { say, show } from '../lib/cli/print.ts';
import { stateDir } from '../lib/cli/folders.ts';
import { openInventory } from '../lib/cli/session.ts';
import { leaveCluster } from '../lib/cli/uninstall-cluster.ts';
import { EXIT } from '../lib/errors.ts';
import { removeCommand } from '../lib/install/command.ts';
import { removeMarked, standingOf } from '../lib/install/marked.ts';
import { running } from '../lib/install/run.ts';
import { systemdRuns, TIMER } from '../lib/install/systemd.ts';
import { DEFAULT_DIR, NAMES } from '../lib/install/places.ts';
import { toJson } from '../lib/tell/json.ts';
import { kindFlags, kindOf } from './install.ts';

export const uninstall = defineCommand({
  flags: (y) =>
    kindFlags(commonFlags(y))
      .option('cluster', {
        type: 'string',
        describe:
          'instead, take away what `init` has made in this cluster: user, token, roles, pool, boot hold',
      })
      .option('password-file', {
        type: 'string',
        requiresArg: true,
        describe: "--cluster: root's password: a file of mode 0600, or - for stdin",
      })
      .option('yes', { type: 'boolean', default: false, describe: '--cluster: do not ask' })
      .example('$0 uninstall', 'an operation under way goes on to its end')
      .example('$0 uninstall --cluster home', 'the last step, when nothing of it is left there'),
  async run(args, invocation) {
    const { io, runtime } = invocation;
    if (args.cluster !== undefined) {
      const removed = await leaveCluster({
        cluster: args.cluster,
        flags: args,
        inventory: await openInventory(args, invocation),
        invocation,
        stateDir: stateDir(args, invocation),
        asker: askerAt(invocation),
        tell: (text) => say(io, text),
      });
      if (args.json) io.out(toJson({ removed }));
      else
        show(
          io,
          `removed: ${removed.join(', ') || 'nothing, all of it was gone'}; the inventory and the token's file are as they were`,
        );
      return EXIT.ok;
    }
    const kind = kindOf(args);
    const dir = args.dir ?? DEFAULT_DIR[kind];
    // All files are checked before the first one is removed.
    const there = NAMES[kind].filter((name) => standingOf(dir, { name, text: '' }) !== 'missing');
    const live = kind === 'systemd' && args.dir === undefined && there.length > 0 && systemdRuns();
    const $ = running(runtime);
    if (live) await $`systemctl disable --now ${TIMER}`;
    for (const name of there) removeMarked(dir, { name });
    if (args.dir === undefined) removeCommand();
    if (live) await $`systemctl daemon-reload`;
    if (args.json) io.out(toJson({ kind, dir, removed: there }));
    else
      show(
        io,
        there.length === 0
          ? `nothing of it is installed in ${dir}`
          : `${there.map((name) => `${dir}/${name}`).join(' and ')} removed; inventory, state and tokens are as they were`,
      );
    return EXIT.ok;
  },
});
