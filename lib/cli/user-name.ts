/** Finds the operator's name, which is recorded with confirmations, pauses and maintenance. */
import { userInfo } from 'node:os';

/** The user name, or the invoking user's under sudo. Falls back to the uid if there is no passwd entry. */
export function operatorName(env: Readonly<Record<string, string | undefined>>): string {
  const sudo = env['SUDO_USER'];
  if (sudo !== undefined && /^[\w.@-]{1,64}$/.test(sudo)) return sudo;
  try {
    return userInfo().username;
  } catch {
    return `uid ${process.getuid?.() ?? '?'}`;
  }
}
