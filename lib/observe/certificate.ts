/** Reads the certificate of an HTTPS endpoint with a TLS handshake only; no request is sent. */

import { isIP } from 'node:net';
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls';
import type { PeerCertificateInfo } from '../model/runtime.ts';
import { describeNetworkError } from '../pve/http/failure.ts';
import { vouchedNames } from '../system/certificate.ts';
import { addressOptions, lookupWith } from '../system/lookup.ts';
import { abortReason, withDeadline, type Clock } from '../util/clock.ts';
import { FailedError } from '../util/errors.ts';
import { plainText } from '../util/text.ts';
import { hostIn } from '../util/url.ts';

const HANDSHAKE_TIMEOUT_MS = 5000;

/**
 * Performs the handshake and disconnects. `ca`: PEM text of the CA to verify against; default: Node's bundled roots.
 * @throws FailedError with the reason when no TLS connection can be established
 */
export async function readCertificate(
  endpoint: string,
  options: { clock: Clock; ca?: string | undefined; signal?: AbortSignal | undefined },
): Promise<PeerCertificateInfo> {
  try {
    return await withDeadline(options.clock, HANDSHAKE_TIMEOUT_MS, options.signal, (signal) =>
      handshake(endpoint, options.ca, signal),
    );
  } catch (error) {
    if (options.signal?.aborted === true || error instanceof FailedError) throw error;
    throw new FailedError(`cannot read the certificate of ${endpoint}: ${describeNetworkError(error).text}`, {
      hint: 'check that this is the address of a Proxmox VE node, and that this host can reach its port 8006',
      cause: error,
    });
  }
}

function handshake(
  endpoint: string,
  ca: string | undefined,
  signal: AbortSignal,
): Promise<PeerCertificateInfo> {
  const { port } = new URL(endpoint);
  const host = hostIn(endpoint);
  const options: ConnectionOptions = {
    host,
    ...addressOptions(lookupWith()),
    port: Number(port === '' ? 443 : port),
    // The certificate is checked below, and the operator or the flags decide whether to trust it.
    rejectUnauthorized: false,
    ...(isIP(host) === 0 ? { servername: host } : {}),
    ...(ca === undefined ? {} : { ca }),
  };
  return new Promise((resolve, reject) => {
    const socket = connect(options);
    const onAbort = (): void => {
      socket.destroy();
      reject(abortReason(signal));
    };
    if (signal.aborted) return onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    const done = (): void => {
      signal.removeEventListener('abort', onAbort);
      socket.destroy();
    };
    socket.once('error', (error) => {
      done();
      reject(error);
    });
    socket.once('secureConnect', () => {
      const shown = peerCertificate(socket);
      done();
      if (shown === null) reject(new FailedError(`${endpoint} presented no certificate`));
      else resolve(shown);
    });
  });
}

function peerCertificate(socket: TLSSocket): PeerCertificateInfo | null {
  // This comes first: getPeerX509Certificate takes the certificate out of the connection.
  const names = vouchedNames(socket);
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return null;
  return {
    sha256: certificate.fingerprint256,
    subject: commonName(certificate.subject),
    issuer: commonName(certificate.issuer),
    validTo: plainText(certificate.validTo),
    vouchedNames: names,
    distrusted: socket.authorized ? null : plainText(String(socket.authorizationError)),
  };
}

/** The subject or issuer name (`CN=pve1.home.lan`) as text, sanitized for terminal output. */
function commonName(lines: string | undefined): string {
  const all = (lines ?? '').split('\n').map((line) => line.trim());
  const common = all.find((line) => line.startsWith('CN='));
  return plainText(common?.slice('CN='.length) ?? all.join(', '));
}
