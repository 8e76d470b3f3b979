/** Pings a node's own address: its kernel may be running while its API does not respond. Read-only. */

import { isIP } from 'node:net';
import type { Runtime } from '../../model/runtime.ts';

/** The ping runs in parallel with the node's API request and takes no longer, so it does not age any read. */
const TIMEOUT_MS = 1_000;
const ATTEMPTS = 2;

/**
 * True: something at `ip` responds. Null: it can't be pinged, or a reply would prove nothing. Rejects only when
 * `signal` aborts.
 */
export async function pingNode(
  { probe }: Pick<Runtime, 'probe'>,
  ip: string | null,
  signal: AbortSignal | undefined,
): Promise<boolean | null> {
  if (ip === null || isIP(ip) === 0 || isPlaceholderAddress(ip)) return null;
  const label = `ping ${ip}`;
  const { answered, unknown } = await probe(
    { kind: 'ping', host: ip, label, timeoutMs: TIMEOUT_MS, attempts: ATTEMPTS },
    signal,
  );
  return unknown === true ? null : answered;
}

/**
 * Whether the address belongs to no real node: loopback, where this host's own kernel replies (the lab), and the
 * documentation ranges (RFC 5737, 3849), where nothing does.
 */
function isPlaceholderAddress(ip: string): boolean {
  return /^(?:127\.|0\.0\.0\.0$|192\.0\.2\.|198\.51\.100\.|203\.0\.113\.|::$|::1$|::ffff:127\.|2001:0?db8:)/i.test(
    ip,
  );
}
