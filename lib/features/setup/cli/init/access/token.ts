/**
 * Obtains the API token: from a reference that the inventory will contain, or from a prompt. An entered token can be
 * written to a dedicated file.
 */

import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, resolve } from 'node:path';
import { askYesNo, type Prompter } from '../../../../../cli/terminal/prompt.ts';
import { resolveInside } from '../../../../../inventory/resolve/programs.ts';
import { secretRef } from '../../../../../inventory/schema/fields.ts';
import { readToken, trimToken } from '../../../../../inventory/secrets.ts';
import { isToken } from '../../../../../pve/http/login.ts';
import { InputError } from '../../../../../util/errors.ts';
import { registerSecret } from '../../../../../util/redact.ts';
import type { InitContext } from '../types.ts';
import { freeTokenPath, fileContainsToken, resolveTokenPath, type TokenFile } from './token-file.ts';

export interface TokenInput {
  readonly value: string;
  /** The reference for the inventory; null: the token was entered at the prompt. */
  readonly ref: string | null;
}

/** A cluster's token, as the new inventory file uses it. */
export interface ObtainedToken {
  /** `env:NAME` or `file:PATH`. */
  readonly ref: string;
  /** The file that this run writes for it; null: none. */
  readonly path: string | null;
  /** For a token that was entered at the prompt, that file is written together with the inventory file. */
  readonly unwritten: TokenFile | null;
  readonly isCreated: boolean;
}

/** The value that `pveum user token add` shows. */
const SECRET = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
/** The token id that the setup documentation uses. */
const DEFAULT_TOKEN_ID = 'proxwarden@pve!cli';

/**
 * Parses a token, its bare secret, or a reference to it. Null: the input is none of these, and may be root's password.
 */
export async function parseTokenInput(
  typed: string,
  asker: Prompter,
  context: InitContext,
): Promise<TokenInput | null> {
  const given = trimToken(typed);
  if (/^(file|env):/.test(given)) {
    if (referenceExists(given, context)) return tokenFromReference(given, context);
    // A password may start like a reference, so the input is not echoed.
    if (await askYesNo(asker, "No such variable or file exists. Did you enter root's password?", false))
      return null;
    throw new InputError('the variable or file with the token does not exist');
  }
  // The lab, for example, prints the path of its token. A password is never the path of an existing file.
  if (isAbsolute(given) && existsSync(given)) return tokenFromReference(`file:${given}`, context);
  const value = SECRET.test(given)
    ? `${await asker.ask('You entered a token secret. Token ID:', DEFAULT_TOKEN_ID)}=${given}`
    : given;
  if (!isToken(value)) return null;
  registerTokenSecret(value);
  return { ref: null, value };
}

function registerTokenSecret(value: string): void {
  registerSecret(value);
  registerSecret(value.slice(value.indexOf('=') + 1));
}

/**
 * Reads the token that a reference points to. A relative path is resolved against the inventory directory, as in
 * inventory files, and then against the working directory. Throws InputError if the text is a literal token, or the
 * token can't be read.
 */
export function tokenFromReference(written: string, context: InitContext): TokenInput {
  const ref = resolveReference(written, context);
  return { ref, value: readRef(ref, context) };
}

function resolveReference(written: string, { dir, invocation }: InitContext): string {
  const path = /^file:(?!\/)(.+)$/.exec(written)?.[1];
  const here = path === undefined ? '' : resolve(invocation.cwd, path.replace(/^~(?=\/)/, homedir()));
  const isHere = path !== undefined && !existsSync(resolve(dir, path)) && existsSync(here);
  return isHere ? `file:${here}` : written;
}

function referenceExists(written: string, context: InitContext): boolean {
  const { data: ref } = secretRef.safeParse(resolveReference(written, context));
  if (ref?.kind === 'env') return context.invocation.runtime.env[ref.name] !== undefined;
  return ref !== undefined && existsSync(resolve(context.dir, ref.path));
}

function readRef(written: string, { dir, invocation }: InitContext): string {
  const parsed = secretRef.safeParse(written);
  if (!parsed.success) {
    registerTokenSecret(written);
    throw new InputError(
      'specify the API token as env:NAME or file:PATH (absolute, or inside the inventory)',
      {
        hint: 'if you passed the token itself, replace it, because it may now be in your shell history',
      },
    );
  }
  const ref = parsed.data;
  const value = readToken(
    ref.kind === 'file' && !isAbsolute(ref.path)
      ? { kind: 'file', path: resolveInsideInventory(dir, ref.path) }
      : ref,
    invocation.runtime.env,
  );
  registerTokenSecret(value);
  return value;
}

function resolveInsideInventory(dir: string, path: string): string {
  const found = resolveInside(dir, path);
  if ('path' in found) return found.path;
  throw new InputError(`the token file ${path} ${found.message}`, { hint: found.fix });
}

/** The inventory's reference to an entered token, and the file to write for it, if any. */
export async function chooseTokenStorage(
  token: TokenInput,
  cluster: string,
  context: InitContext,
): Promise<ObtainedToken> {
  const stored = (ref: string, unwritten: TokenFile | null = null): ObtainedToken => ({
    ref,
    path: unwritten?.path ?? null,
    unwritten,
    isCreated: false,
  });
  if (token.ref !== null) return stored(token.ref);
  const { asker, flags } = context;
  if (asker === null || flags.dryRun)
    return stored(`env:PROXWARDEN_${cluster.toUpperCase().replaceAll('-', '_')}_TOKEN`);
  const answer = await asker.ask(
    'File to store the token in (mode 600)',
    freeTokenPath(cluster, token.value, context.dir),
  );
  const path = resolveTokenPath(answer, context);
  return stored(`file:${path}`, fileContainsToken(path, token.value) ? null : { path, value: token.value });
}
