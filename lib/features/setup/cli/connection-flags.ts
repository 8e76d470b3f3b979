/** The flags with which `init` reaches a cluster, and trusts it. */

import type { Argv } from 'yargs';

export function connectionFlags<T>(y: Argv<T>) {
  return y
    .option('endpoint', {
      type: 'string',
      array: true,
      default: [] as string[],
      describe: 'https://HOST:8006 of one or more nodes, separated by spaces; the others are discovered',
    })
    .option('token', {
      type: 'string',
      requiresArg: true,
      describe: 'an existing API token, as env:NAME or file:PATH',
    })
    .option('password-file', {
      type: 'string',
      requiresArg: true,
      describe:
        "a file (mode 600) with root's password, or - for stdin; used to create the token, and not stored",
    })
    .conflicts('token', 'password-file')
    .option('token-file', {
      type: 'string',
      requiresArg: true,
      describe: 'a new file in which to store the created token [/etc/proxwarden/CLUSTER.token]',
    })
    .option('new-token', {
      type: 'boolean',
      describe: "only replace a lost or expiring token, with root's password",
    })
    .option('fingerprint', {
      type: 'string',
      requiresArg: true,
      describe:
        "the SHA-256 fingerprint of the first endpoint's certificate, from `pvenode cert info` on the node",
    })
    .option('ca', {
      type: 'string',
      requiresArg: true,
      describe: 'trust the cluster CA instead (a copy of /etc/pve/pve-root-ca.pem)',
    })
    .option('system-roots', {
      type: 'boolean',
      default: false,
      describe: 'trust certificates that are signed by a public CA',
    })
    .conflicts('fingerprint', 'ca');
}
