/** Tells an operator's commands from those of a scheduled job. */

type Environment = Readonly<Record<string, string | undefined>>;

/** Whether an operator's shell has started this process. Cron and systemd set no TERM, while a shell keeps it in a pipe too. */
export function isOperatorShell(env: Environment): boolean {
  return !['', 'dumb'].includes(env['TERM'] ?? '');
}

/** Removes TERM for the manual's crontab line, because BusyBox's cron and some container runtimes set it. */
export function withoutTermOfJob(
  env: Environment,
  argv: readonly string[],
  hasTerminal: boolean,
): Environment {
  const words = new Set(argv.map((word) => word.replace(/^--for=.*/, '--for')));
  const isJob = !hasTerminal && ['check-and-failover', '--for', '--quiet'].every((word) => words.has(word));
  return isJob ? { ...env, TERM: undefined } : env;
}
