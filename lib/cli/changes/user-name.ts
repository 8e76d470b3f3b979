/** Finds the operator's name, which is recorded with confirmations, pauses and maintenance. */

import { userInfo } from 'node:os';
import type { Requester } from '../../model/operation.ts';
import type { Runtime } from '../../model/runtime.ts';
import { plainText } from '../../util/text.ts';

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

export interface RequesterArgs {
  readonly actor: string | undefined;
  readonly reason: string | undefined;
}

/** What --actor and --reason add to the journal; undefined without both. */
export function requesterOf({ actor, reason }: RequesterArgs, env: Runtime['env']): Requester | undefined {
  if (actor === undefined && reason === undefined) return undefined;
  return { actor: plainText(actor ?? '') || operatorName(env), reason: plainText(reason ?? '', 500) };
}
