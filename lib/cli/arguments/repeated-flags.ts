/** Decides what a flag means if it is given several times. */

/** Repeatable arguments, as in `check dns web`. An entry `COMMAND ARGUMENT` applies only to that command. */
const REPEATABLE_ARGS = new Set([
  '_',
  '--',
  'names',
  'endpoint',
  'cleanup vmid',
  'cleanup yes',
  'cleanup accept-loss',
  'cleanup acceptLoss',
  'init add',
  'init drop-mount',
  'init dropMount',
  'script words',
]);

/**
 * If a flag is given twice, the last value wins. yargs' own duplicate-arguments-array setting would also keep only the
 * last of several names.
 */
export function keepLastValue(args: Record<string, unknown>): void {
  const command = Array.isArray(args['_']) ? String(args['_'][0]) : '';
  for (const [key, value] of Object.entries(args))
    if (Array.isArray(value) && !REPEATABLE_ARGS.has(key) && !REPEATABLE_ARGS.has(`${command} ${key}`))
      args[key] = value.at(-1);
}
