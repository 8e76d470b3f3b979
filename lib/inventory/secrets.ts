/** Reads secrets only when they are needed. Their values appear in no message. */

import type { SecretRef, UrlRef } from '../model/inventory/references.ts';
import { otherOwner } from '../system/accounts.ts';
import { readablePath } from '../system/shared-files.ts';
import { InputError } from '../util/errors.ts';
import { NotAFileError, readRegularFile } from '../util/read-file.ts';
import { registerSecret } from '../util/redact.ts';
import { printable, shellWord } from '../util/text.ts';
import { errorCode } from './read/files.ts';

const MAX_SECRET_BYTES = 4096;

/**
 * Reads the secret that `ref` points to, strips trailing line breaks, and registers it for redaction. Throws InputError
 * naming the variable or file when it is missing, empty, multi-line, too large, or readable by others. `ifLost`: the
 * advice for a missing or empty file.
 */
export function readSecret(
  ref: SecretRef,
  env: Readonly<Record<string, string | undefined>>,
  ifLost?: string,
): string {
  return read(ref, env, ifLost, withoutLineEnds);
}

/**
 * Like `readSecret`, for a token, a URL or a header. Unlike a password, those never start or end with a space, so the
 * invisible characters that copying leaves around them are dropped.
 */
export function readToken(
  ref: SecretRef,
  env: Readonly<Record<string, string | undefined>>,
  ifLost?: string,
): string {
  return read(ref, env, ifLost, trimToken);
}

export function trimToken(text: string): string {
  return text.replaceAll(/\p{Cf}/gu, '').trim();
}

type Trim = (text: string) => string;

function read(
  ref: SecretRef,
  env: Readonly<Record<string, string | undefined>>,
  ifLost: string | undefined,
  trim: Trim,
): string {
  const secret = ref.kind === 'env' ? fromEnvironment(ref.name, env, trim) : fromFile(ref.path, ifLost, trim);
  // Tokens and passwords have one line. Keys and lists of passwords have several, and an inventory could name such a
  // file to have it sent somewhere. For a fence agent a second line would be another option.
  if (/\p{Cc}/u.test(secret))
    throw new InputError(
      `the ${ref.kind === 'env' ? `environment variable ${ref.name}` : `secret file ${printable(ref.path)}`} contains several lines or control characters, so it is not a token or password`,
      { hint: 'store only the secret, on one line' },
    );
  registerSecret(secret);
  return secret;
}

/** The URL or the token; empty if it cannot be read. Its use reports that. */
export function readOrEmpty(ref: UrlRef, env: Readonly<Record<string, string | undefined>>): string {
  try {
    return ref.kind === 'url' ? ref.url : readToken(ref, env);
  } catch (error) {
    if (error instanceof InputError) return '';
    throw error;
  }
}

function withoutLineEnds(text: string): string {
  return text.replace(/[\r\n]{1,8}$/, '');
}

function fromEnvironment(
  name: string,
  env: Readonly<Record<string, string | undefined>>,
  trim: Trim,
): string {
  const value = trim(env[name] ?? '');
  if (value === '') {
    throw new InputError(
      `the environment variable ${name}, which the inventory references as a secret, is ${env[name] === undefined ? 'not set' : 'empty'}`,
      {
        hint: `set ${name} for the user that runs proxwarden`,
      },
    );
  }
  return value;
}

function fromFile(path: string, ifLost: string | undefined, trim: Trim): string {
  const shown = printable(path);
  const fail = (why: string, hint: string): InputError =>
    new InputError(`the secret file ${shown} ${why}`, { hint });
  let file: ReturnType<typeof readRegularFile>;
  try {
    file = readRegularFile(readablePath(path), { most: MAX_SECRET_BYTES });
  } catch (error) {
    if (error instanceof NotAFileError)
      throw fail('is not a regular file', 'change the file: reference to a regular file');
    const missing = errorCode(error) === 'ENOENT';
    // A `chown` would take the secret from that user's runs.
    const owner = errorCode(error) === 'EACCES' ? otherOwner(path) : null;
    if (owner !== null)
      throw fail(
        `cannot be read, because it belongs to ${owner}`,
        `run the command as that user, after \`sudo -u ${shellWord(owner)} -i\`; if nothing runs as ${owner}, create a secret file of your own`,
      );
    throw missing
      ? fail('does not exist', ifLost ?? 'create the file with mode 600 and the secret on one line')
      : fail(
          `cannot be read (${errorCode(error)})`,
          'make the user that runs proxwarden its owner, with mode 600',
        );
  }
  const { bytes, mode } = file;
  if ((mode & 0o077) !== 0)
    throw fail('is accessible to other users', `run \`chmod 600 ${shellWord(shown)}\``);
  if (bytes.length > MAX_SECRET_BYTES)
    throw fail('is larger than 4 KiB', 'store only the secret in the file');
  // The decoder drops the byte order mark with which Windows saves text.
  const value = trim(new TextDecoder().decode(bytes));
  if (value === '') throw fail('is empty', ifLost ?? 'write the secret to the file, on one line');
  return value;
}
