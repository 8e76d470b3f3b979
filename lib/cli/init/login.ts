/** Chooses the login with which `init` talks to the cluster: an existing token, or root, to make one. */
import { InputError } from '../../errors.ts';
import type { PveCredentials } from '../../pve/login.ts';
import { registerSecret } from '../../redact.ts';
import { passwordIn, ROOT } from '../root-password.ts';
import { referred, typedToken, type Token } from './token.ts';
import type { InitContext } from './types.ts';

/** `token` null: logs in as root, whose password is kept nowhere. */
export interface Login {
  readonly credentials: PveCredentials;
  readonly token: Token | null;
}

function asRoot(password: string, { flags }: InitContext): Login {
  registerSecret(password);
  // --endpoint takes every word that follows it. As a host name, the password would be sent to a name server.
  if (flags.endpoint.includes(password))
    throw new InputError("root's password is on the command line, after --endpoint", {
      hint: 'leave it out, and change it if your shell keeps a history',
    });
  return { credentials: { kind: 'password', user: ROOT, password }, token: null };
}

function withToken(token: Token): Login {
  return { credentials: { kind: 'token', token: token.value }, token };
}

/** Reads the login from the flags, or asks. @throws InputError for a secret that can't be read, or is none */
export async function obtainLogin(context: InitContext): Promise<Login> {
  const { flags, asker, tell } = context;
  if (flags.token !== undefined) return withToken(referred(flags.token, context));
  if (flags.passwordFile !== undefined)
    return asRoot(await passwordIn(flags.passwordFile, context.invocation), context);
  if (asker === null) throw new InputError('--token or --password-file is missing');
  for (;;) {
    const given = await asker.secret(`Password of ${ROOT}, or a token (it is not shown):`);
    if (given === '') continue;
    try {
      const token = await typedToken(given, asker, context);
      return token === null ? asRoot(given, context) : withToken(token);
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      tell(`${error.message}${error.hint === undefined ? '' : `; ${error.hint}`}`);
    }
  }
}
