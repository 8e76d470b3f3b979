import { dirname, relative, resolve } from 'node:path';
import { askerAt } from '../lib/cli/ask.ts';
import { main } from '../lib/cli/main.ts';
import { counted } from '../lib/text.ts';
import { defineCommand, type Io } from '../lib/cli/command.ts';
import { toJson } from '../lib/tell/json.ts';
import { init as runInit } from '../lib/cli/init/init.ts';
import { installHold } from '../lib/cli/init/boot-hold.ts';
import { clusterOf, commandsToBegin, commandsToComplete, completeCluster } from '../lib/cli/init/complete.ts';
import { letAct } from '../lib/cli/init/auto.ts';
import { existingInventory } from '../lib/cli/init/target.ts';
import { initJson, initSummary } from '../lib/cli/init/summary.ts';
import { commonFlags } from '../lib/cli/options.ts';
import { say, show } from '../lib/cli/print.ts';
import { inventoryDir, stateDir } from '../lib/cli/folders.ts';
import { EXIT, InputError } from '../lib/errors.ts';
import { quoted } from '../lib/system/sh.ts';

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
  async run(args, invocation) {
    const { io, cwd } = invocation;
    const asker = askerAt(invocation);
    const dir = args.output === undefined ? inventoryDir(args, invocation) : resolve(cwd, args.output);
    const context = {
      flags: { ...args, ports: portsOf(args.ports) },
      dir,
      stateDir: stateDir(args, invocation),
      invocation,
      asker,
      tell: (text: string) => say(io, text),
    };
    if (args.bootHold) {
      if (args.rights) throw new InputError('--boot-hold and --rights are separate steps: run one at a time');
      return installHold(clusterOf(existingInventory(context), args.cluster), context, args.print);
    }
    if (args.print) {
      const { commands, about } = args.rights ? await commandsToComplete(context) : commandsToBegin(context);
      for (const text of about) say(io, text);
      io.out(args.json ? toJson({ commands }) : commands.join('\n'));
      return EXIT.ok;
    }
    if (args.rights) {
      tellDone(io, await completeCluster(context));
      return EXIT.ok;
    }
    const existing = args.auto && args.endpoint.length === 0 ? existingInventory(context) : null;
    if (existing !== null) {
      tellDone(io, await letAct(existing, context));
      return EXIT.ok;
    }
    const result = await runInit(context);
    const near = relative(cwd, result.file);
    const file = near.startsWith('..') ? result.file : near;
    const where = inventoryDir({}, invocation) === dir ? '' : ` --inventory ${dirname(file)}`;
    // A caller that gives everything by flags is a script, and wants no further questions.
    const isScript =
      args.endpoint.length > 0 &&
      (args.token ?? args.passwordFile) !== undefined &&
      (args.systemRoots || (args.fingerprint ?? args.ca) !== undefined);
    const goesOn = result.isNew && !args.json && !args.dryRun && (args.yes || (asker !== null && !isScript));
    if (args.json) io.out(initJson(result, args.dryRun));
    else if (args.dryRun) io.out(result.text.trimEnd());
    else show(io, initSummary(result, file, where, !goesOn));
    if (!goesOn) return EXIT.ok;
    const { COMMANDS } = await import('./commands.ts');
    const { goOn } = await import('../lib/cli/init/onward.ts');
    // `install` finds the owner of a state by itself if no folder was named.
    const named = (args.output ?? args.inventory) === undefined ? [] : ['--inventory', dir];
    const folders = [...named, ...(args.state === undefined ? [] : ['--state', args.state])];
    const practises = isLab(result.draft.endpoints);
    const lines = await goOn({
      context: {
        ...context,
        asker: askerAt(
          invocation,
          `${file} is written; \`proxwarden doctor${where}\` says what is left to do`,
        ),
      },
      result,
      run: (words) => main([...words, ...folders], COMMANDS, invocation),
      notInstallable: practises
        ? 'this looks like a lab; if it is none, type'
        : process.geteuid?.() === 0
          ? null
          : 'as root, type',
    });
    show(io, ['', ...lines].join('\n'));
    if (result.reviews > 0)
      show(io, `Look at ${counted(result.reviews, 'place')} marked REVIEW in ${file} when you have time.`);
    if (practises && where !== '')
      io.out(`All commands use this inventory after\n  export PROXWARDEN_INVENTORY=${quoted(dir)}`);
    return EXIT.ok;
  },
});

function tellDone(io: Io, text: string): void {
  if (io.json === true) io.out(toJson({ text }));
  else show(io, text);
}

/** Whether all endpoints are on this machine. A person who practises in the lab needs no service. */
function isLab(endpoints: readonly { readonly url: string }[]): boolean {
  return endpoints.every(({ url }) => /^(?:127\.|localhost$|\[::1\]$)/.test(new URL(url).hostname));
}

function portsOf(text: string | undefined): number[] {
  return (text ?? '')
    .split(',')
    .filter((part) => part.trim() !== '')
    .map((part) => {
      const port = /^\s*\d{1,5}\s*$/.test(part) ? Number(part) : 0;
      if (port < 1 || port > 65_535)
        throw new InputError('--ports takes numbers from 1 to 65535, separated by commas: 8088,9443');
      return port;
    });
}
