/** `proxwarden uninstall`: removes the service, or what `init` has created in a cluster. */
import type { Invocation } from '../../../cli/command.ts';
import { prompterFor } from '../../../cli/terminal/prompt.ts';
import { printErr, printOut } from '../../../cli/terminal/print.ts';
import { inventoryDir, stateDir, type CommonArgs } from '../../../cli/directories.ts';
import { openInventory } from '../../../cli/session.ts';
import { uninstallFromCluster } from './uninstall-cluster.ts';
import { existsSync } from 'node:fs';
import { runAsOwner } from '../../../state/directory/owner.ts';
import { EXIT, messageOf, rethrowUnlessExpected, type ExitCode } from '../../../util/errors.ts';
import { removeWrapper } from '../install/wrapper.ts';
import { removeManagedFile, managedFileStatus } from '../install/managed-files.ts';
import { checkedShell } from '../install/run.ts';
import { isSystemdRunning, TIMER_UNIT } from '../install/systemd.ts';
import { SERVICE_DIRS, SERVICE_FILES } from '../../../system/service-paths.ts';
import { toJson } from '../../../tell/formats/json.ts';
import { restoreOnboot } from './restore-onboot.ts';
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
    const removed = await uninstallFromCluster({
      cluster: args.cluster,
      flags: args,
      inventory: await openInventory(args, invocation),
      invocation,
      stateDir: stateDir(args, invocation),
      beforeRemoval: () => restoreOnboot(args, invocation),
      asker: prompterFor(invocation),
      log: (text) => printErr(io, text),
    });
    if (args.json) io.out(toJson({ removed }));
    else
      printOut(
        io,
        `removed: ${removed.join(', ') || 'nothing (already removed)'}; the inventory and the token file are unchanged`,
      );
    return EXIT.ok;
  }
  const kind = kindOf(args);
  const dir = args.dir ?? SERVICE_DIRS[kind];
  // All files are checked before the first one is removed.
  const there = SERVICE_FILES[kind].filter(
    (name) => managedFileStatus(dir, { name, text: '' }) !== 'missing',
  );
  const live = kind === 'systemd' && args.dir === undefined && there.length > 0 && isSystemdRunning();
  const $ = checkedShell(runtime);
  if (live) await $`systemctl disable --now ${TIMER_UNIT}`;
  for (const name of there) removeManagedFile(dir, { name });
  if (args.dir === undefined) removeWrapper();
  if (live) await $`systemctl daemon-reload`;
  await restoreOnbootIfPossible(args, invocation);
  if (args.json) io.out(toJson({ kind, dir, removed: there }));
  else
    printOut(
      io,
      there.length === 0
        ? `ProxWarden is not installed in ${dir}`
        : `removed ${there.map((name) => `${dir}/${name}`).join(' and ')}; the inventory, state and tokens are unchanged`,
    );
  return EXIT.ok;
}

/** The service can be removed without an inventory, and while no node responds. */
async function restoreOnbootIfPossible(args: UninstallArgs, invocation: Invocation): Promise<void> {
  const state = stateDir(args, invocation);
  if (!existsSync(inventoryDir(args, invocation)) || !existsSync(state)) return;
  try {
    await runAsOwner(state, () => restoreOnboot(args, invocation));
  } catch (error) {
    rethrowUnlessExpected(error, invocation.signal);
    printErr(
      invocation.io,
      `Guests with \`autostart: proxwarden\` may still have onboot=0 (${messageOf(error)}). Fix that, and run \`proxwarden uninstall\` again.`,
    );
  }
}
