/** Whether an operator's shell has started this process. Cron and systemd set no TERM, while a shell keeps it in a pipe too. */
export function isOperatorShell(env: Readonly<Record<string, string | undefined>>): boolean {
  return !['', 'dumb'].includes(env['TERM'] ?? '');
}
