/** The help of the whole program: first the commands that everybody needs, and then all of them in groups. Pure. */
import { formatHelp } from './help.ts';

/** The purpose of a command: to look, to move something, to hold ProxWarden back, to set it up. */
export type CommandGroup = 'watch' | 'act' | 'brakes' | 'setup';

const GROUPS = {
  watch: 'Watch',
  act: 'Act',
  brakes: 'Pause and resume',
  setup: 'Set up and try out',
} satisfies Record<CommandGroup, string>;

/** The commands in the order in which people need them. */
const MAIN_COMMANDS = [
  'demo',
  'init',
  'doctor',
  'audit',
  'install',
  'status',
  'fence',
  'failover',
  'failback',
  'pause',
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

type CommandSummaries = Readonly<Record<string, { readonly group: CommandGroup; readonly describe: string }>>;

const TITLE =
  'proxwarden <command> [flags]\n\nSafe automatic failover of Proxmox VE guests by backup and restore.';

/** The commands for a newcomer, in lines of `columns` if the words allow it. */
export function shortHelp(commands: CommandSummaries, columns: number): string {
  const width = Math.max(...MAIN_COMMANDS.map((name) => name.length));
  const lines = MAIN_COMMANDS.map((name) => `  ${name.padEnd(width)}  ${commands[name]?.describe ?? ''}`);
  const more = `  proxwarden help COMMAND  the flags of a command\n  proxwarden help --all    the other ${Object.keys(commands).length - MAIN_COMMANDS.length} commands, and the exit codes`;
  return formatHelp([TITLE, lines.join('\n'), more].join('\n\n'), columns);
}

/** All commands, in the same form as `shortHelp`. */
export function fullHelp(commands: CommandSummaries, columns: number): string {
  const all = Object.entries(commands);
  const width = Math.max(...all.map(([name]) => name.length));
  const groups = Object.entries(GROUPS).map(([group, title]) => {
    const lines = all
      .filter(([, command]) => command.group === group)
      .map(([name, { describe }]) => `  ${name.padEnd(width)}  ${describe}`);
    return [title, ...lines].join('\n');
  });
  const text = [TITLE, ...groups, HELP_FOOTER];
  return formatHelp(text.join('\n\n'), columns);
}
