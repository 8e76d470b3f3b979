/** `proxwarden uninstall`: removes the service, or what `init` has created in a cluster. */
import type { Invocation } from '../../../cli/command.ts';
import { askerAt } from '../../../cli/ask.ts';
import { say, show } from '../../../cli/print.ts';
import { stateDir, type CommonArgs } from '../../../cli/folders.ts';
import { openInventory } from '../../../cli/session.ts';
import { leaveCluster } from '../../../cli/uninstall-cluster.ts';
import { EXIT, type ExitCode } from '../../../errors.ts';
import { removeCommand } from '../../../install/command.ts';
import { removeMarked, standingOf } from '../../../install/marked.ts';
import { running } from '../../../install/run.ts';
import { systemdRuns, TIMER } from '../../../install/systemd.ts';
import { DEFAULT_DIR, NAMES } from '../../../install/places.ts';
import { toJson } from '../../../tell/json.ts';
import { kindOf } from './service-kind.ts';

interface UninstallArgs extends CommonArgs {
  readonly systemd: boolean;
  readonly cron: boolean;
  readonly dir: string | undefined;
  readonly cluster: string | undefined;
  readonly passwordFile: string | undefined;
  readonly yes: boolean;
}

export async function runUninstall(args: UninstallArgs, invocation: Invocation): Promise<ExitCode> {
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
}
