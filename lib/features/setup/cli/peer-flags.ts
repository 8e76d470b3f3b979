/** The flags with which `init` sets up other nodes in the same run. */

import type { Argv } from 'yargs';

export function peerFlags<T>(y: Argv<T>) {
  return y
    .option('all-nodes', {
      type: 'boolean',
      describe: 'on a node of a cluster: run ProxWarden as root on all nodes (--yes alone does not)',
    })
    .option('peer', {
      type: 'string',
      requiresArg: true,
      describe: 'https://HOST:8006 of a second stand-alone node, to set up both in one run',
    })
    .option('peer-fingerprint', {
      type: 'string',
      requiresArg: true,
      implies: 'peer',
      describe: '--fingerprint for the second node',
    })
    .option('peer-password-file', {
      type: 'string',
      requiresArg: true,
      implies: 'peer',
      describe: '--password-file for the second node',
    })
    .option('peer-token', {
      type: 'string',
      requiresArg: true,
      implies: 'peer',
      describe: '--token for the second node',
    })
    .conflicts('peer-token', 'peer-password-file');
}
