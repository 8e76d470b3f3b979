/** Pings a node's own address: its kernel may live while its API is silent. Reads only. */
import { isIP } from 'node:net';
import type { Runtime } from '../model/runtime.ts';

/** The ping runs while the node's API is asked, and takes no longer, so that it makes no read older. */
const TIMEOUT_MS = 1_000;
const ATTEMPTS = 2;

/** True: something at `ip` answers. Null: nobody can ask it, or an answer would say nothing. Rejects only when `signal` aborts. */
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
 * Whether the address belongs to no real node: loopback, where the runner's own kernel answers (the lab), and the ranges for
 * documentation (RFC 5737, 3849), where nobody does.
 */
function isPlaceholderAddress(ip: string): boolean {
  return /^(?:127\.|0\.0\.0\.0$|192\.0\.2\.|198\.51\.100\.|203\.0\.113\.|::$|::1$|::ffff:127\.|2001:0?db8:)/i.test(
    ip,
  );
}
