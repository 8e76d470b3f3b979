/** The flags of `init` that answer its questions about guests that need more than a plain restore. */

import type { Argv } from 'yargs';

export function obstacleFlags<T>(y: Argv<T>) {
  return y
    .option('root-shell', {
      type: 'boolean',
      describe:
        'use a root shell on the nodes for guests that need it; whoever can change the inventory then gets root there',
    })
    .option('keep-shares', {
      type: 'boolean',
      describe: 'keep bind mounts of network shares, if the target has the same share',
    })
    .option('without-devices', {
      type: 'boolean',
      describe: 'let copies run without the devices and scripts that their node lacks',
    })
    .option('fewer-cores', { type: 'boolean', describe: 'let VMs run with fewer cores on a smaller node' })
    .option('drop-mount', {
      type: 'string',
      array: true,
      requiresArg: true,
      describe: 'let a copy run without data that is in no backup, for example media:mp0',
    });
}
