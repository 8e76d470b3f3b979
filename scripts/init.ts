import { defineCommand } from '../lib/cli/command.ts';
import { commonFlags } from '../lib/cli/arguments/options.ts';
import { runInit } from '../lib/features/setup/cli/init.ts';

export const init = defineCommand({
  flags: (y) =>
    commonFlags(y)
      .option('endpoint', {
        type: 'string',
        array: true,
        default: [] as string[],
        describe: 'https://HOST:8006 of one node; the cluster names the others (several: space between)',
      })
      .option('token', {
        type: 'string',
        requiresArg: true,
        describe: 'where the API token is, as the inventory says it: env:NAME or file:PATH',
      })
      .option('password-file', {
        type: 'string',
        requiresArg: true,
        describe:
          "root's password, to make the token with: a file of mode 0600, or - for stdin; kept nowhere",
      })
      .conflicts('token', 'password-file')
      .option('token-file', {
        type: 'string',
        requiresArg: true,
        describe: 'a new file for the token that is made [/etc/proxwarden/CLUSTER.token]',
      })
      .option('fingerprint', {
        type: 'string',
        requiresArg: true,
        describe: "SHA-256 of the first endpoint's certificate, from `pvenode cert info` on the node",
      })
      .option('ca', {
        type: 'string',
        requiresArg: true,
        describe: "the nodes' own CA instead: a copy of /etc/pve/pve-root-ca.pem",
      })
      .option('system-roots', {
        type: 'boolean',
        default: false,
        describe: 'the certificates are signed by a public CA',
      })
      .conflicts('fingerprint', 'ca')
      .option('cluster', {
        type: 'string',
        requiresArg: true,
        describe: "name in the inventory [the cluster's own, or the node's]",
      })
      .option('backup-storage', {
        type: 'string',
        requiresArg: true,
        describe: 'where the backups are [a shared one]',
      })
      .option('restore-storage', {
        type: 'string',
        requiresArg: true,
        describe: "where the copies' disks go [one that all nodes have]",
      })
      .option('ports', {
        type: 'string',
        requiresArg: true,
        describe: 'further ports to look at on the guests: 8088,9443',
      })
      .option('skip-ports', {
        type: 'boolean',
        default: false,
        describe: 'look at no ports; the checks are pings',
      })
      .option('output', {
        type: 'string',
        requiresArg: true,
        describe: 'folder for the file [that of --inventory]',
      })
      .option('yes', {
        type: 'boolean',
        default: false,
        describe: 'take the default answer to every question, and go on to the end: test a restore, install',
      })
      .option('auto', {
        type: 'boolean',
        default: false,
        describe:
          'let it act by itself; with an inventory that is there: for those whose test restore has passed',
      })
      .option('rights', {
        type: 'boolean',
        default: false,
        describe: 'give the token of a cluster in the inventory what it lacks, and do nothing else',
      })
      .option('boot-hold', {
        type: 'boolean',
        default: false,
        describe: 'install the boot hold through the root shell, or print its command, and do nothing else',
      })
      .option('pair', {
        choices: ['automatic', 'manual'] as const,
        describe:
          'set up two stand-alone nodes, and do nothing else. automatic: with plugs; delays each boot by 120 s, and accepts the risk unseen-power-on. manual: turns onboot off',
      })
      .option('print', {
        type: 'boolean',
        default: false,
        describe:
          'print the commands for a node that make the user and the token (or --rights, --boot-hold), and do nothing',
      })
      .option('dry-run', {
        type: 'boolean',
        default: false,
        describe: 'print the file, write nothing',
      })
      .example('$0 init', 'asks for what it needs, and writes inventory/CLUSTER.yaml')
      .example(
        '$0 init --endpoint https://10.0.0.11:8006 --token env:TOKEN --fingerprint AB:CD:…',
        'asks nothing',
      ),
  run: async (args, invocation) => runInit(args, invocation, (await import('./commands.ts')).COMMANDS),
});
