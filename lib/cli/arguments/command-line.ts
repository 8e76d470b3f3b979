/** A command line as it was typed. yargs' result shows neither what it has dropped nor what it has converted. Pure. */

/** The flags of a command, as yargs has registered them. */
export interface FlagTable {
  /** Includes the positional arguments, which yargs also accepts as flags. */
  readonly key: object;
  readonly boolean: readonly string[];
  readonly number: readonly string[];
  readonly array: readonly string[];
}

export interface TypedFlag {
  /** As in the help, without the dashes. */
  readonly name: string;
  readonly isSwitch: boolean;
  /** Undefined if the flag stands alone. */
  readonly value: string | undefined;
  /** The indexes of its words. */
  readonly at: readonly number[];
}

export interface CommandLine {
  readonly command: string;
  readonly words: readonly string[];
  readonly table: FlagTable;
  /** The flags before a `--`. yargs ignores all words after it. */
  readonly flags: readonly TypedFlag[];
}

/** Parsed arguments. */
export type Args = Record<string, unknown>;

/** These lists are declared as strings, because an array would also take the guests' names that follow it. */
const STRING_LISTS = new Set(['cleanup yes', 'cleanup accept-loss']);

export function readCommandLine(command: string, words: readonly string[], table: FlagTable): CommandLine {
  const flags = typedFlags(words.includes('--') ? words.slice(0, words.indexOf('--')) : words, table);
  return { command, words, table, flags };
}

/** The known flags among the words. */
export function typedFlags(words: readonly string[], table: FlagTable): TypedFlag[] {
  return words.flatMap((word, index) => {
    const [, spelled = '', attached] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const name = Object.keys(table.key).find((known) => lettersOf(known) === lettersOf(spelled));
    if (name === undefined) return [];
    const isSwitch = table.boolean.includes(name);
    const next = words[index + 1];
    const takesNext =
      attached === undefined && next !== undefined && (isSwitch ? /^(true|false)$/ : /^(?!-\D)/).test(next);
    return {
      name,
      isSwitch,
      value: takesNext ? next : attached,
      at: takesNext ? [index, index + 1] : [index],
    };
  });
}

/** `--dry-run` may also be written `--dryRun`. */
export function lettersOf(name: string): string {
  return name.replaceAll(/[-_]/g, '').toLowerCase();
}

/** Whether the user has turned the flag on, or given it a value. */
export function isOn({ isSwitch, value = 'true' }: TypedFlag): boolean {
  return !isSwitch || !/^(false|no|0|off)$/i.test(value);
}

/** Each flag that takes one value but was typed several times, with all its occurrences. */
export function repeatedFlags({ command, flags, table }: CommandLine): [string, TypedFlag[]][] {
  return [...new Set(flags.map(({ name }) => name))]
    .filter((name) => !table.array.includes(name) && !STRING_LISTS.has(`${command} ${name}`))
    .map((name): [string, TypedFlag[]] => [name, flags.filter((flag) => flag.name === name)])
    .filter(([, all]) => all.length > 1);
}

/** yargs' own duplicate-arguments-array setting would also keep only the last of several guests' names. */
export function keepLastValues(line: CommandLine, args: Args): void {
  for (const [name, all] of repeatedFlags(line))
    for (const [key, value] of Object.entries(args)) {
      if (lettersOf(key) !== lettersOf(name)) continue;
      // yargs adds a repeated number 1 to the earlier value.
      if (line.table.number.includes(name)) args[key] = Number(all.at(-1)?.value);
      else if (Array.isArray(value)) args[key] = value.at(-1);
    }
}
