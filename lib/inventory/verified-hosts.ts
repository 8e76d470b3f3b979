import { isIP } from 'node:net';
import type { Inventory } from '../model/inventory/inventory.ts';
import type { NotifyChannel } from '../model/inventory/notify.ts';
import type { Tls, UrlRef } from '../model/inventory/references.ts';
import type { Runtime } from '../model/runtime.ts';
import { hostIn } from '../util/url.ts';
import { readOrEmpty } from './secrets.ts';

/** The host names of the notification targets and the heartbeat whose servers TLS verifies. */
export function verifiedHosts(
  { notify, heartbeat }: Pick<Inventory, 'notify' | 'heartbeat'>,
  env: Runtime['env'],
): string[] {
  const ofUrl = (ref: string | UrlRef, tls: Tls | undefined): string[] => {
    const url = typeof ref === 'string' ? ref : readOrEmpty(ref, env);
    return /^https:/i.test(url) && URL.canParse(url) && tls?.kind !== 'insecure' ? [hostIn(url)] : [];
  };
  const ofChannel = (via: NotifyChannel): string[] => {
    if ('url' in via) return ofUrl(via.url, 'tls' in via ? via.tls : undefined);
    return via.kind === 'email' && !via.server.plaintext && via.tls?.kind !== 'insecure'
      ? [via.server.host]
      : [];
  };
  const all = [
    ...notify.to.flatMap(({ via }) => ofChannel(via)),
    ...(heartbeat === null ? [] : ofUrl(heartbeat, heartbeat.tls)),
  ];
  return [...new Set(all)].filter((host) => isIP(host) === 0);
}
