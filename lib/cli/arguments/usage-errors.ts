/** Rewrites yargs' usage errors as ProxWarden messages. Pure. */

import { closestMatch } from '../../inventory/problems.ts';

/** Wrong flags or arguments; printed in one line that points to the help. Exit 2. */
export class UsageError extends Error {
  /** The word that was probably meant. */
  readonly meant: string | undefined;
  constructor(message: string, meant?: string) {
    super(message);
    this.meant = meant;
  }
}

/** Flags that the command doesn't have. Its help lists the existing ones. */
export class UnknownFlagError extends UsageError {
  readonly flags: readonly string[];
  constructor(message: string, flags: readonly string[]) {
    super(message);
    this.flags = flags;
  }
}

/** The flags of the ProxWarden daemon, which was written in Go, with the flag that replaces each and its purpose. */
const DAEMON_FLAGS: ReadonlyMap<string, readonly [string, string]> = new Map([
  ['--config', ['--inventory', 'to select the configuration']],
  ['--target-node', ['--to', 'to select the target node']],
  ['--force', ['--planned', 'to move a healthy guest']],
]);

/** Adds the flags in a command's help text that were probably meant. */
export function withSuggestion({ message, flags }: UnknownFlagError, help: string): UsageError {
  const known = flagsInHelp(help);
  const advice = flags.flatMap((flag) => {
    const [replacement = '', purpose = ''] = DAEMON_FLAGS.get(flag) ?? [];
    return known.includes(replacement) ? `${purpose}, use ${replacement}` : [];
  });
  if (advice.length > 0) return new UsageError([message, ...advice].join('; '));
  return new UsageError(message, flags.length === 1 ? closestMatch(flags[0] ?? '', known) : undefined);
}

/** The flags that a help text describes. */
export function flagsInHelp(help: string): string[] {
  return [...help.matchAll(/^ +(?:-\w, )?(--[\w-]+)/gm)].map(([, name = '']) => name);
}

type MessageRewrite = readonly [RegExp, (found: readonly string[], usage: string) => string];

const MESSAGE_REWRITES: readonly MessageRewrite[] = [
  [/^Not enough non-option arguments/, (_, usage) => `missing argument; usage: proxwarden ${usage}`],
  [/^Too many non-option arguments/, (_, usage) => `too many arguments; usage: proxwarden ${usage}`],
  [
    /^(?:Not enough arguments following|Missing argument values?): (.+)$/,
    ([, name = '']) =>
      name === 'yes' ? 'to confirm, repeat the name after the flag: --yes NAME' : `--${name} needs a value`,
  ],
  [
    /^Arguments (\S+) and (\S+) are mutually exclusive$/,
    ([, flag = '', other = '']) => `--${flag} and --${other} cannot be combined`,
  ],
  [
    /^Invalid values: Argument: (\S+), Given: (.+?), Choices: (.+)$/,
    ([, name = '', given = '', choices = '']) =>
      `invalid ${name} ${given}; choose from ${choices.replaceAll('"', '')}`,
  ],
];

const STRAY_PASSWORD =
  'unexpected argument, not shown because it may be a password. Use --password-file FILE, or the prompt';

/**
 * The long flag as it was typed, if `name` is one. yargs reports `--some-flag` both as `some-flag` and as `someFlag`.
 */
function longFlag(name: string, argv: readonly string[]): string | undefined {
  const letters = (text: string): string => text.replaceAll('-', '').toLowerCase();
  return argv
    .map((word) => word.replace(/=.*$/s, ''))
    .find((word) => /^--[a-z]/.test(word) && letters(word) === letters(name));
}

/** The error to throw. `usage`: the command's, for example `failover <name>`. */
export function toUsageError(
  message: string,
  argv: readonly string[],
  { usage, takesPassword }: { readonly usage: string; readonly takesPassword: boolean },
): UsageError {
  const line = message.replaceAll(/\s+/g, ' ').trim();
  const [, unknown] = /^Unknown arguments?: (.+)$/.exec(line) ?? [];
  if (takesPassword && unknown?.split(', ').some((name) => longFlag(name, argv) === undefined) === true)
    return new UsageError(STRAY_PASSWORD);
  if (unknown !== undefined) return unknownArguments(unknown.split(', '), argv);
  for (const [pattern, format] of MESSAGE_REWRITES) {
    const found = pattern.exec(line);
    if (found !== null) return new UsageError(format(found, usage));
  }
  return new UsageError(line);
}

/** yargs names an unknown flag without its dashes. This shows it as it was typed. */
function unknownArguments(names: readonly string[], argv: readonly string[]): UsageError {
  const asTyped = (name: string): string =>
    argv
      .map((word) => word.replace(/=.*$/, ''))
      .find((word) => word.startsWith('-') && word.replace(/^--?/, '') === name) ??
    longFlag(name, argv) ??
    name;
  const words = [...new Set(names.map(asTyped))];
  const message = `unknown ${words.length > 1 ? 'arguments or flags' : 'argument or flag'}: ${words.join(', ')}`;
  const flags = words.filter((word) => /^--\S+$/.test(word));
  return flags.length > 0 ? new UnknownFlagError(message, flags) : new UsageError(message);
}
