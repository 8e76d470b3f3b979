/** Finds the name of the person at the terminal, which is noted with their confirmations, pauses and maintenance. */
import { userInfo } from 'node:os';

/** The user's name, also behind sudo; the number if the system's list of users has no entry. */
export function operatorName(env: Readonly<Record<string, string | undefined>>): string {
  const sudo = env['SUDO_USER'];
  if (sudo !== undefined && /^[\w.@-]{1,64}$/.test(sudo)) return sudo;
  try {
    return userInfo().username;
  } catch {
    return `uid ${process.getuid?.() ?? '?'}`;
  }
}
