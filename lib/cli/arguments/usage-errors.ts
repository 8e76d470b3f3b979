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

/** A flag that the command doesn't have. Its help lists the existing ones. */
export class UnknownFlagError extends UsageError {
  readonly flag: string;
  constructor(message: string, flag: string) {
    super(message);
    this.flag = flag;
  }
}

/** The flag in a command's help text that was probably meant by an unknown one. */
export function suggestFlag({ flag }: UnknownFlagError, help: string): string | undefined {
  return closestMatch(flag, flagsInHelp(help));
}

/** The flags that a help text describes. */
export function flagsInHelp(help: string): string[] {
  return [...help.matchAll(/^ +(?:-\w, )?(--[\w-]+)/gm)].map(([, name = '']) => name);
}

type MessageRewrite = readonly [RegExp, (found: readonly string[], usage: string) => string];

const MESSAGE_REWRITES: readonly MessageRewrite[] = [
  [/^Not enough non-option arguments/, (_, usage) => `missing argument; usage: proxwarden ${usage}`],
  [/^Too many non-option arguments/, (_, usage) => `too many arguments; usage: proxwarden ${usage}`],
  [/^Not enough arguments following: (.+)$/, ([, name = '']) => `--${name} needs a value`],
  [/^Missing argument values?: (.+)$/, ([, name = '']) => `--${name} needs a value`],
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
  const typed = words.join(', ');
  const message = `unknown ${words.length > 1 ? 'arguments or flags' : 'argument or flag'}: ${typed}`;
  return /^--\S+$/.test(typed) ? new UnknownFlagError(message, typed) : new UsageError(message);
}
