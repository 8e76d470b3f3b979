/**
 * An inventory entry that `init` tests before writing it: an alert target or a plug. Its secrets stay in memory during
 * the test, and are then written to separate files.
 */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type * as z from 'zod';
import type { Cluster } from '../../../../../model/inventory/inventory.ts';
import type { Runtime } from '../../../../../model/runtime.ts';
import { InputError } from '../../../../../util/errors.ts';
import { registerSecret } from '../../../../../util/redact.ts';
import { defaultTokenPath, writeTokenFile } from '../access/token-file.ts';
import type { InitContext, InitResult } from '../types.ts';

export interface DeviceEntry {
  /** Empty: the device needs no secret. */
  readonly secret: string;
  /** Builds the inventory entry, with `reference` in place of the secret. */
  readonly withReference: (reference: string) => object;
}

export interface SecretPlace extends Pick<InitResult, 'tokenFile'> {
  readonly draft: Pick<InitResult['draft'], 'cluster'>;
}

export function secretPlaceOf({ name, credentials }: Cluster): SecretPlace {
  const tokenFile =
    credentials.kind === 'token' && credentials.token.kind === 'file' ? credentials.token.path : null;
  return { draft: { cluster: name }, tokenFile };
}

const TRIAL_VARIABLE = 'PROXWARDEN_TRIAL_SECRET';

/**
 * The parsed entry, and a runtime in which its secret can be read. Throws InputError when the schema refuses the entry.
 */
export function trialOf<T>(
  { secret, withReference }: DeviceEntry,
  parse: (entry: object) => z.ZodSafeParseResult<T>,
  runtime: Runtime,
): { readonly config: T; readonly runtime: Runtime } {
  const entry = withReference(`env:${TRIAL_VARIABLE}`);
  if (secret !== '') registerSecret(secret);
  else if (JSON.stringify(entry).includes(TRIAL_VARIABLE)) throw new InputError('the answer was empty');
  const parsed = parse(entry);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const key = issue?.path.findLast((part) => typeof part === 'string') ?? 'the answer';
    throw new InputError(`${key} ${issue?.message.replace('\n', '; ') ?? 'is not valid'}`);
  }
  return { config: parsed.data, runtime: { ...runtime, env: { ...runtime.env, [TRIAL_VARIABLE]: secret } } };
}

/** Writes the secret beside the API token, with mode 0600. Returns the entry for the inventory. */
export function storeSecret(
  { secret, withReference }: DeviceEntry,
  name: string,
  { draft, tokenFile }: SecretPlace,
  { dir, log }: InitContext,
): object {
  if (secret === '') return withReference('');
  const directory = dirname(tokenFile ?? defaultTokenPath(draft.cluster, dir));
  for (let n = 1; ; n += 1) {
    const path = join(directory, `${draft.cluster}-${name}${n === 1 ? '' : `-${n}`}.secret`);
    if (existsSync(path)) continue;
    writeTokenFile({ path, value: secret });
    log(`wrote the secret to ${path} (mode 600)`);
    return withReference(`file:${path}`);
  }
}
