/** `proxwarden install --refresh`, which the Debian package runs at each upgrade. */

import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import type { Invocation } from '../../../cli/command.ts';
import { onThisHost } from '../../../cli/open/open-inventory.ts';
import { printOut, printWarnings } from '../../../cli/terminal/print.ts';
import { loadInventory } from '../../../inventory/load.ts';
import { InventoryError } from '../../../inventory/problems.ts';
import { ownMember } from '../../../model/inventory/mutual.ts';
import { installedDirs, SERVICE_DIRS } from '../../../system/service-paths.ts';
import { EXIT, InputError, type ExitCode } from '../../../util/errors.ts';
import { addPairHold, lacksPairHold } from '../install/pair-hold.ts';
import { refreshFiles } from '../install/refresh.ts';
import { checkedShell } from '../install/run.ts';
import { isSystemdRunning } from '../install/systemd.ts';
import type { InstallArgs } from './install-plan.ts';
import { assertRealRoot } from './real-root.ts';

/** Starts and stops nothing, so that a running operation continues, and a stopped timer stays stopped. */
export async function runRefresh(args: InstallArgs, invocation: Invocation): Promise<ExitCode> {
  const { io, runtime } = invocation;
  const settings = [args.user, args.every, args.sync, args.allNodes, args.inventory, args.state];
  if (args.print || args.json || args.cron || settings.some((value) => value !== undefined))
    throw new InputError('--refresh keeps the installed settings, and takes only --dir', {
      hint: 'run `proxwarden install --refresh`',
    });
  if (args.dir === undefined) assertRealRoot(SERVICE_DIRS.systemd, invocation);
  const dir = args.dir ?? SERVICE_DIRS.systemd;
  const { written, kept } = refreshFiles(dir, realpathSync(process.argv[1] ?? ''));
  for (const path of [...written, ...(await addMissingPairHold(dir, invocation))])
    printOut(io, `updated ${path}`);
  printWarnings(
    io,
    kept.map((path) => `${path} was edited, so it was not updated (see docs/install.md)`),
  );
  // An interrupted refresh may have written the files already.
  if (args.dir === undefined && isSystemdRunning()) await checkedShell(runtime)`systemctl daemon-reload`;
  return EXIT.ok;
}

/** Only the inventory shows that a stand-alone node belongs to a mutual pair. An invalid one must not fail the upgrade. */
async function addMissingPairHold(dir: string, invocation: Invocation): Promise<string[]> {
  const service = installedDirs({ systemd: dir, cron: join(dir, '../../cron.d') });
  if (service === null || !lacksPairHold(dir)) return [];
  try {
    const inventory = await onThisHost(loadInventory(service.inventory), invocation);
    return ownMember(inventory) === null ? [] : addPairHold(dir, service.state);
  } catch (error) {
    if (!(error instanceof InventoryError)) throw error;
    printWarnings(invocation.io, [
      'the inventory is invalid, so no boot hold was added; in a mutual pair, fix it, and run `proxwarden install --refresh`',
    ]);
    return [];
  }
}
