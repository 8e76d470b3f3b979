/** The choice between systemd and cron, which `install` and `uninstall` share. */

import { existsSync } from 'node:fs';
import type { Argv } from 'yargs';
import { SERVICE_DIRS, SERVICE_FILES } from '../../../system/service-paths.ts';
import { InputError } from '../../../util/errors.ts';
import type { SchedulerKind } from '../install/service-files.ts';
import { isSystemdRunning } from '../install/systemd.ts';

/** The flags --systemd, --cron and --dir of `install` and `uninstall`. */
export function kindFlags<T>(yargs: Argv<T>) {
  return yargs
    .option('systemd', { type: 'boolean', default: false, describe: 'use a systemd service and timer' })
    .option('cron', { type: 'boolean', default: false, describe: 'use a file in /etc/cron.d' })
    .option('dir', {
      type: 'string',
      requiresArg: true,
      describe:
        'the directory of the files; no service is started or stopped [/etc/systemd/system or /etc/cron.d]',
    });
}

/**
 * Chooses between systemd and cron: the requested one, else the installed one, else the one that this machine has.
 * Throws InputError if both were requested.
 */
export function kindOf(args: { readonly systemd: boolean; readonly cron: boolean }): SchedulerKind {
  if (args.systemd && args.cron) throw new InputError('use either --systemd or --cron, not both');
  if (args.systemd || args.cron) return args.systemd ? 'systemd' : 'cron';
  return isSystemdRunning() && !existsSync(`${SERVICE_DIRS.cron}/${SERVICE_FILES.cron[0]}`)
    ? 'systemd'
    : 'cron';
}
