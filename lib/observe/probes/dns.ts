/** The dns check: sends a query to one server, which must return at least one record. */

import { Resolver } from 'node:dns/promises';
import { isIPv6 } from 'node:net';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import { messageOf } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import { formatDuration } from '../../util/units.ts';
import { ProbeError, type Attempt, type AttemptOutcome } from './attempt.ts';
import { networkErrorCode, connectionFailure, nameFailure } from './reasons.ts';
import { tcpAttempt } from './tcp.ts';

/** Queries over UDP (TCP if the response is too long). Rejects with ProbeError. */
export async function dnsAttempt(
  spec: Extract<ProbeSpec, { kind: 'dns' }>,
  attempt: Attempt,
): Promise<AttemptOutcome> {
  const address = await serverAddress(spec.server, attempt);
  const { signal, timeoutMs } = attempt;
  const resolver = new Resolver({ timeout: 2 * timeoutMs, tries: 1 });
  resolver.setServers([isIPv6(address) ? `[${address}]:${spec.port}` : `${address}:${spec.port}`]);
  const cancel = (): void => resolver.cancel();
  signal.addEventListener('abort', cancel, { once: true });
  try {
    if (signal.aborted) throw new ProbeError(`no response within ${formatDuration(timeoutMs)}`, false);
    await resolver.resolve(spec.name, spec.type);
    attempt.markAlive();
    return { ok: true };
  } catch (error) {
    // Only the attempt's deadline allows for a process that was too busy to read the response.
    if (networkErrorCode(error) === 'ETIMEOUT' && !signal.aborted) return await dnsAttempt(spec, attempt);
    if (networkErrorCode(error) !== 'ECONNREFUSED') throw dnsFailure(error, spec, timeoutMs);
    return await classifyRefusal(address, spec.port, attempt);
  } finally {
    signal.removeEventListener('abort', cancel);
  }
}

async function serverAddress(server: string, attempt: Attempt): Promise<string> {
  try {
    const [first] = await attempt.lookUp(server);
    if (first !== undefined) return first.address;
  } catch (error) {
    throw connectionFailure(error, server);
  }
  throw nameFailure(server);
}

function dnsFailure(error: unknown, spec: { name: string; type: string }, timeoutMs: number): ProbeError {
  const code = networkErrorCode(error);
  const name = plainText(spec.name);
  switch (code ?? '') {
    case 'ENOTFOUND':
      return new ProbeError(`NXDOMAIN for ${name}`, true, false, 'other');
    case 'ENODATA':
      return new ProbeError(`no ${spec.type} record for ${name}`, true, false, 'other');
    case 'ESERVFAIL':
      return new ProbeError('SERVFAIL', true, false, 'failure');
    case 'EREFUSED':
      return new ProbeError('REFUSED (the server rejects queries from this host)', true);
    case 'ENOTIMP':
      return new ProbeError('NOTIMP (the server does not support the query)', true);
    case 'EFORMERR':
      return new ProbeError('FORMERR (the server cannot parse the query)', true);
    case 'EBADRESP':
      return new ProbeError('invalid DNS response', true);
    case 'ETIMEOUT':
    case 'ECANCELLED':
      return new ProbeError(`no response within ${formatDuration(timeoutMs)}`, false);
    case 'EBADNAME':
      return new ProbeError(`${name} is not a valid DNS name`, false, true);
    default:
      return new ProbeError(plainText(messageOf(error)), false);
  }
}

/**
 * Distinguishes an online host without a DNS server from an unreachable host: the resolver reports ECONNREFUSED for
 * both. The difference decides whether a node may count as failed, and a TCP connection to the same port reveals it.
 */
async function classifyRefusal(address: string, port: number, attempt: Attempt): Promise<AttemptOutcome> {
  await tcpAttempt({ host: address, port }, attempt);
  return { ok: false, reason: 'connection refused' };
}
