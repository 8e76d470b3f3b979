/** Reads the hosts of the notification targets whose URL is a secret. Only the host leaves this file. */

import type { NotifyConfig } from '../model/inventory/notify.ts';
import type { Runtime } from '../model/runtime.ts';
import { InputError } from '../util/errors.ts';
import { hostIn } from '../util/url.ts';
import { readSecret } from './secrets.ts';

/** By the target's name. A target whose secret can't be read is missing, and is reported as not verified. */
export function readSecretHosts(
  { to }: Pick<NotifyConfig, 'to'>,
  env: Runtime['env'],
): Record<string, string> {
  const found = to.flatMap(({ name, via }) => {
    if (!('url' in via) || typeof via.url === 'string' || via.url.kind === 'url') return [];
    try {
      const url = readSecret(via.url, env).trim();
      return URL.canParse(url) ? [[name, hostIn(url)] as const] : [];
    } catch (error) {
      if (error instanceof InputError) return [];
      throw error;
    }
  });
  return Object.fromEntries(found);
}
