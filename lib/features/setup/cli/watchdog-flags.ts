/** The flags of `init` for watchdog fencing. */

import type { Argv } from 'yargs';

export function watchdogFlags<T>(y: Argv<T>) {
  return y
    .option('watchdog', {
      type: 'boolean',
      describe: 'only set up fencing with the HA watchdog, which needs no smart plugs',
    })
    .option('accept-resets', {
      type: 'boolean',
      describe:
        'with --watchdog: accept that a network outage of a minute resets the nodes with all their guests',
    })
    .option('has-boot-hold', {
      type: 'boolean',
      describe: 'with --watchdog and no root shell: confirm that every node has the boot hold',
    });
}
