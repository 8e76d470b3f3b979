/** Chooses how `init` logs in to the cluster: with an existing token, or as root to create one. */

import type { PveCredentials } from '../../../../../pve/http/login.ts';
import { textOf } from '../../../../../util/advice.ts';
import { InputError } from '../../../../../util/errors.ts';
import { registerSecret } from '../../../../../util/redact.ts';
import { readPasswordFile, ROOT_PAM } from '../../root-password.ts';
import { tokenFromReference, parseTokenInput, type TokenInput } from '../access/token.ts';
import type { InitContext } from '../types.ts';

/** If `token` is null, `init` logs in as root. The password is never stored. */
export interface InitLogin {
  readonly credentials: PveCredentials;
  readonly token: TokenInput | null;
}

export function rootLogin(password: string, { flags }: InitContext): InitLogin {
  registerSecret(password);
  // --endpoint takes every word that follows it. As a host name, the password would be sent to a name server.
  if (flags.endpoint.includes(password))
    throw new InputError("root's password is on the command line, after --endpoint", {
      hint: 'remove the password from the command, and change it if your shell keeps a history',
    });
  return { credentials: { kind: 'password', user: ROOT_PAM, password }, token: null };
}

function tokenLogin(token: TokenInput): InitLogin {
  return { credentials: { kind: 'token', token: token.value }, token };
}

/** Reads the login from the flags, or prompts for it. Throws InputError for an unreadable or malformed secret. */
export async function obtainLogin(context: InitContext): Promise<InitLogin> {
  const { flags, asker, log } = context;
  if (flags.token !== undefined) return tokenLogin(tokenFromReference(flags.token, context));
  if (flags.passwordFile !== undefined)
    return rootLogin(await readPasswordFile(flags.passwordFile, context.invocation), context);
  if (asker === null) throw new InputError('--token or --password-file is missing');
  for (;;) {
    const given = await asker.secret(`Password of ${ROOT_PAM}, or an API token (not shown):`);
    if (given === '') continue;
    try {
      const token = await parseTokenInput(given, asker, context);
      return token === null ? rootLogin(given, context) : tokenLogin(token);
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      log(`${error.message}${error.hint === undefined ? '' : `; ${textOf(error.hint)}`}`);
    }
  }
}
