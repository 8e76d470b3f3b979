/** The common flags of (almost) every command. */

import type { Argv } from 'yargs';
import { COMMON_FLAGS } from './help.ts';

const LOG_LEVELS = ['error', 'warn', 'info', 'debug'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** Adds --inventory, --state, --json, --verbose, --log-level, --debug. */
export function commonFlags<T>(yargs: Argv<T>) {
  return yargs
    .option('inventory', {
      type: 'string',
      requiresArg: true,
      describe:
        'inventory directory or file [$PROXWARDEN_INVENTORY, else ./inventory, else that of the installed service]',
    })
    .option('state', {
      type: 'string',
      requiresArg: true,
      describe:
        'state directory [$PROXWARDEN_STATE, else that of the service, cron job or lab that uses the inventory, else ./state]',
    })
    .option('json', {
      type: 'boolean',
      default: false,
      describe: 'print one JSON document; progress on stderr is JSON, too, one event per line',
    })
    .option('verbose', {
      type: 'boolean',
      default: false,
      describe: 'also show passed preconditions and checks, routine steps, and operation ids',
    })
    .option('log-level', {
      choices: LOG_LEVELS,
      default: 'info' as const,
      describe: 'the level of detail on stderr',
    })
    .option('debug', {
      type: 'boolean',
      describe:
        'print each request, check and child process, with its result and duration (the same as --log-level debug)',
    })
    .middleware((args) => {
      if (args.debug === true) Object.assign(args, { logLevel: 'debug' });
    })
    .group(['inventory', 'state', 'json', 'verbose', 'log-level', 'debug', 'help', 'version'], COMMON_FLAGS);
}

/** Adds guest names and --cluster, to select guests. */
export function guestFilterFlags<T>(yargs: Argv<T>) {
  return yargs
    .positional('names', {
      type: 'string',
      array: true,
      default: [] as string[],
      describe: 'only these guests, by name or vmid',
    })
    .option('cluster', { type: 'string', requiresArg: true, describe: 'only guests of this cluster' });
}

export function dryRunFlag<T>(yargs: Argv<T>) {
  return yargs.option('dry-run', {
    type: 'boolean',
    default: false,
    describe: 'show what would be done, and change nothing',
  });
}

/** Adds --yes, for commands that ask before they stop a running guest (move/move.ts). */
export function yesFlag<T>(yargs: Argv<T>) {
  return yargs.option('yes', {
    type: 'boolean',
    default: false,
    describe: 'do not ask before stopping a running guest or moving several',
  });
}

/** Adds --reason and --actor, for the journal. */
export function requesterFlags<T>(yargs: Argv<T>) {
  return yargs
    .option('reason', { type: 'string', requiresArg: true, describe: 'record this reason in the journal' })
    .option('actor', {
      type: 'string',
      requiresArg: true,
      describe: 'record this name in the journal, instead of your user name',
    });
}

/** The words of a flag that takes a list, and may be repeated. */
export function toList(given: string | string[]): string[] {
  return [given].flat().flatMap((list) => list.split(/[\s,]+/));
}
