/** The names of this machine's accounts. */

import { statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { withAncestors } from '../util/directory.ts';
import { trySyscall } from '../util/errors.ts';
import { readRegularText } from '../util/read-file.ts';

/** The service's user, if neither a flag nor the state's owner names another one. */
export const SERVICE_USER = 'proxwarden';

function ownName(): string | undefined {
  return trySyscall(() => userInfo().username);
}

/** The account in which an operator reaches this process's state; undefined: it has no name. */
export function operatorAccount(): string | undefined {
  // The service's user has no login, and root's commands run as that user.
  return ownName() === SERVICE_USER ? 'root' : ownName();
}

/**
 * The other user who owns the file, or the private directory that hides it, and whose runs may need it. Null: this user
 * owns it, or is the service's. A user who is not in /etc/passwd is named as for sudo: `#1000`.
 */
export function otherOwner(path: string, self = process.geteuid?.()): string | null {
  const uid = withAncestors(path)
    .flatMap((each) => trySyscall(() => statSync(each).uid) ?? [])
    .at(-1);
  if (uid === undefined || uid === self || ownName() === SERVICE_USER) return null;
  const entries = (trySyscall(() => readRegularText('/etc/passwd')) ?? '')
    .split('\n')
    .map((line) => line.split(':'));
  return entries.find((fields) => fields[2] === String(uid))?.[0] ?? `#${uid}`;
}
