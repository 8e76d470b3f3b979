/** `proxwarden install --refresh`, which the Debian package runs at each upgrade. */

import { realpathSync } from 'node:fs';
import type { Invocation } from '../../../cli/command.ts';
import { printOut, printWarnings } from '../../../cli/terminal/print.ts';
import { SERVICE_DIRS } from '../../../system/service-paths.ts';
import { EXIT, InputError, type ExitCode } from '../../../util/errors.ts';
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
  const { written, kept } = refreshFiles(
    args.dir ?? SERVICE_DIRS.systemd,
    realpathSync(process.argv[1] ?? ''),
  );
  for (const path of written) printOut(io, `updated ${path}`);
  printWarnings(
    io,
    kept.map((path) => `${path} was edited, so it was not updated (see docs/install.md)`),
  );
  // An interrupted refresh may have written the files already.
  if (args.dir === undefined && isSystemdRunning()) await checkedShell(runtime)`systemctl daemon-reload`;
  return EXIT.ok;
}
