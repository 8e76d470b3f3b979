/** The top-level help: a short list of the main commands, and a grouped list of all. Pure. */

import { formatHelp } from './help.ts';

/** The purpose of a command: monitoring, acting on guests, pausing ProxWarden, or setup. */
export type CommandGroup = 'watch' | 'act' | 'suspend' | 'setup';

const GROUPS = {
  watch: 'Watch',
  act: 'Act',
  suspend: 'Pause and resume',
  setup: 'Set up and try out',
} satisfies Record<CommandGroup, string>;

/** The steps of a failover, and the command that chains them. */
const STEPS = ['check', 'decide', 'backup', 'restore', 'failover', 'check-and-failover'];

/** What else an owner runs, in the order of first use. `init` installs the service, which runs the polls. */
const MAIN_COMMANDS = [
  'demo',
  'init',
  'validate',
  'doctor',
  'workflows',
  'audit',
  'drill',
  'status',
  'fence',
  'failback',
  'cleanup',
  'maintenance',
  'pause',
  'unpause',
];

const HELP_FOOTER = `Flags
  -h, --help     help of a command: proxwarden help failover
  -v, --version  print the version

Exit codes (treat others as failure)
  0   success, or nothing to do
  1   failed
  2   wrong usage, or an invalid inventory
  3   unhealthy guests, or changes planned
  4   blocked, or a stale plan: action required
  5   inconclusive
  75  another run holds the lock or the operation

Try it without Proxmox: proxwarden demo, or proxwarden lab up`;

const MANUAL = 'Manual: README.md and docs/, in the clone or in /usr/share/doc/proxwarden';

type CommandSummaries = Readonly<Record<string, { readonly group: CommandGroup; readonly describe: string }>>;

const TITLE =
  'proxwarden <command> [flags]\n\nFailover of Proxmox VE guests by backup and restore, confirmed or automatic.';

/** The main commands, wrapped at `columns` where the words allow it. */
export function shortHelp(commands: CommandSummaries, columns: number): string {
  const more = `  proxwarden help COMMAND  the flags of a command\n  proxwarden help --all    the other ${Object.keys(commands).length - STEPS.length - MAIN_COMMANDS.length} commands, and the exit codes`;
  return formatHelp(
    [
      TITLE,
      section('Steps', STEPS, commands),
      section('Set up and operate', MAIN_COMMANDS, commands),
      more,
      MANUAL,
    ].join('\n\n'),
    columns,
  );
}

/** All commands, in the same form as `shortHelp`. */
export function fullHelp(commands: CommandSummaries, columns: number): string {
  const others = Object.keys(commands).filter((name) => !STEPS.includes(name));
  const groups = Object.entries(GROUPS).map(([group, title]) =>
    section(
      title,
      others.filter((name) => commands[name]?.group === group),
      commands,
    ),
  );
  const text = [TITLE, section('Steps', STEPS, commands), ...groups, HELP_FOOTER, MANUAL];
  return formatHelp(text.join('\n\n'), columns);
}

function section(title: string, names: readonly string[], commands: CommandSummaries): string {
  const width = Math.max(...names.map((name) => name.length));
  return [title, ...names.map((name) => `  ${name.padEnd(width)}  ${commands[name]?.describe ?? ''}`)].join(
    '\n',
  );
}
