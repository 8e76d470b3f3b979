/** Pings a node's own address: its kernel may be running while its API does not respond. Read-only. */

import type { Runtime } from '../../model/runtime.ts';
import { isRealAddress } from '../../util/address.ts';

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
  if (ip === null || !isRealAddress(ip)) return null;
  const label = `ping ${ip}`;
  const { answered, unknown } = await probe(
    { kind: 'ping', host: ip, label, timeoutMs: TIMEOUT_MS, attempts: ATTEMPTS },
    signal,
  );
  return unknown === true ? null : answered;
}
