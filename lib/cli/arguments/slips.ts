/**
 * Finds the input that yargs, npm or an action would drop or reinterpret (invariant 22). It is refused if the command
 * would then change more or protect less than was typed. Otherwise it causes a warning, so that scripts keep working.
 * Pure.
 */

import { closestMatch } from '../../inventory/problems.ts';
import type { Runtime } from '../../model/runtime.ts';
import { InputError } from '../../util/errors.ts';
import { listed, plainText, shellWord } from '../../util/text.ts';
import { isOn, repeatedFlags, typedFlags, type Args, type CommandLine } from './command-line.ts';
import { RESTRICTIONS } from './unused-flags.ts';

interface Input extends CommandLine {
  readonly args: Args;
  readonly env: Runtime['env'];
  /** Any word may be root's password, so no message repeats one. */
  readonly takesPassword: boolean;
}

/** No text contains a value, which may be a secret. */
interface Slip {
  readonly text: string;
  readonly isHarmless: boolean;
  /** The flags that were meant. */
  readonly flags?: readonly string[];
  /** The correction: the indexes of the words to remove, and the words to append. */
  readonly remove?: readonly number[];
  readonly append?: readonly string[];
  /** The correction omits this flag, which was typed on purpose. */
  readonly omits?: string;
  /** What remains to be done after the corrected command. */
  readonly next?: string;
  /** Replaces the corrected command, where none can be derived. */
  readonly advice?: string;
}

/** Losing one of these flags only changes the output or the pace, or withholds a consent. */
const HARMLESS_FLAGS = new Set(
  `json verbose log-level debug explain quiet changes-only markdown reason actor detach ports
   yes force all now despite-pause despite-power approve-settings accept-loss`.split(/\s+/),
);

/** Commands and actions that only read, unless they have one of FLAGS_THAT_MATTER. */
const READERS = new Set([
  ...'check decide status history report doctor audit drift validate completion'.split(' '),
  ...'backup list,standby list,maintenance list,fence status,notify status,lab status'.split(','),
]);

/** The first two write. Scripts decide by the exit code of the others. */
const FLAGS_THAT_MATTER = new Set(['count', 'write', 'originals', 'against']);

/** Switches that protect, so a later `=false` must not cancel them. */
const SAFEGUARDS = new Set(['dry-run', 'print', 'planned']);

/** Flags that select what is protected or recovered, so no value may be lost. */
const SELECTORS = new Set([
  'maintenance node',
  'failover node',
  'check-and-failover cluster',
  'check cluster',
]);

const RULES = [
  switchValues,
  emptyValues,
  repetitions,
  overriddenFlags,
  afterDashes,
  loneDashes,
  keptByNpm,
  misreadByNpm,
  unusedFlags,
];

/** Returns the warnings. Throws InputError with all refused slips, and the corrected command. */
export function reviewInput(input: Input): string[] {
  const slips = RULES.flatMap((rule) => rule(input));
  const meant = [...input.flags.filter(isOn).map(({ name }) => name), ...slips.flatMap((s) => s.flags ?? [])];
  const onlyReads =
    [input.command, `${input.command} ${String(input.args['action'])}`].some((key) => READERS.has(key)) &&
    !meant.some((name) => FLAGS_THAT_MATTER.has(name));
  const all = [
    ...slips.map((s) => ({ ...s, isHarmless: s.isHarmless || onlyReads })),
    ...emptyVariables(input),
  ];
  if (all.every(({ isHarmless }) => isHarmless)) return [...new Set(all.map(({ text }) => text))];
  throw new InputError(`nothing was done: ${[...new Set(all.map(({ text }) => text))].join('; ')}`, {
    hint: correctionOf(input, all),
  });
}

function correctionOf({ command, words, env, takesPassword }: Input, slips: readonly Slip[]): string {
  const advice = [...new Set(slips.flatMap((slip) => slip.advice ?? []))];
  if (advice.length > 0) return advice.join('; ');
  const removed = new Set(slips.flatMap(({ remove = [] }) => remove));
  const corrected = [...words.filter((_, at) => !removed.has(at)), ...slips.flatMap((s) => s.append ?? [])];
  const isScript = env['npm_lifecycle_event'] === command && corrected[0] === command;
  const line = (
    isScript ? ['npm', 'run', command, '--', ...corrected.slice(1)] : ['proxwarden', ...corrected]
  )
    .map(shellWord)
    .join(' ');
  if (takesPassword || plainText(line, 500) !== line) return `see \`proxwarden ${command} --help\``;
  const omitted = slips.flatMap(({ omits }) => (omits === undefined ? [] : `--${omits}`));
  const condition = omitted.length === 0 ? '' : `if you do not need ${listed(omitted)}, `;
  return [`${condition}run \`${line}\``, ...slips.flatMap(({ next }) => next ?? [])].join(', and ');
}

function isHarmlessFlag({ command }: Input, name: string): boolean {
  // A scheduled run that polls once protects more than one that is refused.
  return HARMLESS_FLAGS.has(name) || (command === 'check-and-failover' && ['for', 'every'].includes(name));
}

/** yargs reads every value except `true` as false. */
function switchValues(input: Input): Slip[] {
  return input.flags
    .filter((flag) => flag.isSwitch && isOn(flag) && (flag.value ?? 'true') !== 'true')
    .map(({ name, at }) => ({
      text: `the value of --${name} is read as false, because it is not \`true\``,
      isHarmless: isHarmlessFlag(input, name),
      remove: at,
      append: [`--${name}`],
    }));
}

/** An unset variable in a script, as in `--cluster "$CLUSTER"`. */
function emptyValues(input: Input): Slip[] {
  // `uninstall --cluster` means the only cluster.
  const mayBeEmpty = (name: string): boolean =>
    isHarmlessFlag(input, name) || `${input.command} ${name}` === 'uninstall cluster';
  return input.flags
    .filter(({ name, isSwitch, value = '' }) => !isSwitch && value === '' && !mayBeEmpty(name))
    .map(({ name, at }) => ({ text: `--${name} is empty`, isHarmless: false, remove: at, omits: name }));
}

/** An empty path is the working directory, where a second state would be created. */
function emptyVariables({ command, args, env, table }: Input): Slip[] {
  // A workflow cannot omit a variable, so `ci` treats an empty one as unset.
  if (command === 'ci') return [];
  return ['inventory', 'state'].flatMap((name) => {
    const variable = `PROXWARDEN_${name.toUpperCase()}`;
    if (!(name in table.key) || args[name] !== undefined || env[variable] !== '') return [];
    return {
      text: `${variable} is set, but empty`,
      isHarmless: ['validate', 'completion', 'workflows'].includes(command),
      advice: `set ${variable} to a directory, or run \`unset ${variable}\``,
    };
  });
}

function repetitions(input: Input): Slip[] {
  return repeatedFlags(input).flatMap(([name, all]): Slip[] => {
    const values = all.map((flag) => (flag.isSwitch ? isOn(flag) : flag.value));
    if (new Set(values).size === 1) return [];
    const text = `--${name} is repeated, and only its last value applies`;
    if (SAFEGUARDS.has(name) && values.at(-1) === false)
      return [{ text, isHarmless: false, remove: all.filter((f) => !isOn(f)).flatMap(({ at }) => at) }];
    if (!SELECTORS.has(`${input.command} ${name}`)) return [{ text, isHarmless: true }];
    const remove = all.slice(1).flatMap(({ at }) => at);
    return [{ text, isHarmless: false, remove, next: `then the same for each other ${name}` }];
  });
}

/** yargs accepts a positional argument as a flag too, and drops that flag in `fence off pve1 --node pve2`. */
function overriddenFlags(input: Input): Slip[] {
  const { flags, args, table } = input;
  return flags
    .filter((flag) => flag === flags.findLast(({ name }) => name === flag.name))
    .filter(({ name, value = '' }) => !table.number.includes(name) && value !== '')
    .filter(({ name, value }) => typeof args[name] === 'string' && args[name] !== value)
    .map(({ name, at }) => ({
      text: `--${name} is ignored, because an argument takes its place`,
      isHarmless: false,
      remove: at,
      omits: name,
    }));
}

/** The habit of `npm run`. */
function afterDashes(input: Input): Slip[] {
  const { words, table } = input;
  const rest = words.includes('--') ? words.slice(words.indexOf('--')).filter((word) => word !== '--') : [];
  if (rest.length === 0) return [];
  const flags = typedFlags(rest, table);
  const names = flags.map(({ name }) => name);
  const dropped = listed([
    ...names.map((name) => `--${name}`),
    ...(flags.flatMap(({ at }) => at).length < rest.length ? ['the arguments'] : []),
  ]);
  return [
    {
      text: `${dropped} after \`--\` cannot be read; only \`npm run\` needs a \`--\``,
      isHarmless:
        flags.filter(({ name }) => isHarmlessFlag(input, name)).flatMap((f) => f.at).length === rest.length,
      flags: names,
      remove: words.flatMap((word, at) => (word === '--' ? at : [])),
    },
  ];
}

/** yargs drops them, and a command without names may apply to all guests. */
function loneDashes({ words, flags }: Input): Slip[] {
  return words.flatMap((word, at) =>
    /^(-|-{3,}(=.*)?)$/s.test(word) && !flags.some((flag) => flag.at.includes(at))
      ? { text: 'a dash is neither a name nor a flag', isHarmless: false, advice: 'replace or remove it' }
      : [],
  );
}

/** npm takes the flags before a `--` for its own settings, and passes them on only as variables. */
function keptByNpm(input: Input): Slip[] {
  const { command, env, table, flags } = input;
  const isRun = env['npm_command']?.startsWith('run') === true;
  return Object.entries(env).flatMap(([variable, value = '']): Slip[] => {
    const name = flagOfSetting(/^npm_config_(.+)$/.exec(variable)?.[1] ?? '', input);
    if (name === undefined || ['', 'false'].includes(value) || flags.some((f) => f.name === name)) return [];
    const isHarmless = isHarmlessFlag(input, name);
    // `npx --yes` answers a question of npm.
    if (isHarmless && !isRun) return [];
    const slip = { text: `npm has kept --${name} for itself (${variable})`, isHarmless, flags: [name] };
    if (!(name in table.key))
      return [{ ...slip, advice: `omit it, because \`${command}\` has no --${name}` }];
    if (table.boolean.includes(name)) return [{ ...slip, append: [`--${name}`] }];
    // With `true`, npm has passed the value on as a separate argument.
    if (value !== 'true') return [{ ...slip, append: [`--${name}`, value] }];
    return [
      { ...slip, advice: 'put `--` after the name of the script, as in `npm run check -- db --count`' },
    ];
  });
}

/** Flags whose variables do not have the name of one of ours. */
function misreadByNpm({ command, env, table, flags }: Input): Slip[] {
  if (env['npm_command']?.startsWith('run') !== true) return [];
  // A scheduled run that is refused protects nothing.
  const isHarmless = !('dry-run' in table.key) || ['check-and-failover', 'sync'].includes(command);
  const candidates = [
    // npm reads `-n` as `--no-yes`.
    { typed: '-n', meant: 'dry-run', isSet: env['npm_config_yes'] === '' },
    { typed: '--target-node', meant: 'to', isSet: (env['npm_config_target_node'] ?? '') !== '' },
    // npm 10 expands it to `--node-options`, whose real values start with a dash.
    { typed: '--node', meant: 'node', isSet: /^\w/.test(env['npm_config_node_options'] ?? '') },
    {
      typed: '--node',
      meant: 'node',
      isSet: !('node' in table.key) && /^\w/.test(env['npm_config_node'] ?? ''),
    },
  ];
  return candidates
    .filter(({ isSet, meant }) => isSet && !flags.some((flag) => flag.name === meant && isOn(flag)))
    .map(({ typed, meant }) => ({
      text: `npm has kept ${typed} for itself`,
      isHarmless,
      advice:
        meant in table.key ? `put \`--\` after the name of the script, and use --${meant}` : `omit ${typed}`,
    }));
}

function flagOfSetting(setting: string, { table, env }: Input): string | undefined {
  // npm accepts any flag, so a misspelled dry run is not refused as unknown.
  if (closestMatch(setting, ['dry-run']) !== undefined) return 'dry-run';
  // npm expands `--to`, and reads `--plan` as its own `-p -l -a -n`.
  const isPlan = setting === 'parseable' && env['npm_config_long'] === 'true';
  const name = isPlan ? 'plan' : setting === 'token_description' ? 'to' : setting.replaceAll('_', '-');
  // These are common settings of npm itself.
  return Object.hasOwn(table.key, name) && !['git', 'offline', 'version'].includes(name) ? name : undefined;
}

function unusedFlags({ command, flags, args }: Input): Slip[] {
  return (RESTRICTIONS[command] ?? []).flatMap(({ flags: names, unused, matters = false }) => {
    const when = unused(args);
    if (when === null) return [];
    return flags
      .filter((flag) => names.includes(flag.name) && isOn(flag))
      .map(({ name, at }) => ({
        text: `--${name} has no effect ${when}`,
        isHarmless: !matters,
        remove: at,
        omits: name,
      }));
  });
}
