/** Checks a server's certificate, for any protocol. */

import { X509Certificate } from 'node:crypto';
import { TLSSocket, type ConnectionOptions } from 'node:tls';
import type { Tls } from '../model/inventory/references.ts';
import { InputError, messageOf } from '../util/errors.ts';
import { readRegularText } from '../util/read-file.ts';
import { readablePath } from './shared-files.ts';

/** In bytes. A bundle of all public root certificates is a quarter of this size. */
const CA_BYTES_MAX = 1024 ** 2;

/**
 * The options for node:tls. With a fingerprint, TLS accepts any certificate, so `fingerprintMismatch` must return null
 * before anything is sent. Throws InputError when the CA file can't be used.
 */
export function certificateOptions(tls: Tls): Pick<ConnectionOptions, 'ca' | 'rejectUnauthorized'> {
  switch (tls.kind) {
    case 'system':
      return { rejectUnauthorized: true };
    case 'ca':
      return { rejectUnauthorized: true, ca: readCa(readablePath(tls.path)) };
    case 'fingerprint':
    case 'insecure':
      if (tls.kind === 'fingerprint' && tls.names !== undefined) return { rejectUnauthorized: false };
      // No CA is consulted, so Node need not load its 150 bundled ones, which takes about 20 ms.
      return { rejectUnauthorized: false, ca: [] };
  }
}

/**
 * Why the server's certificate does not match the pin, regardless of its signer; null: it matches, or nothing is
 * pinned.
 */
export function fingerprintMismatch(socket: unknown, tls: Tls): string | null {
  if (tls.kind !== 'fingerprint') return null;
  const shown = fingerprintOf(socket);
  if (shown !== undefined && tls.sha256.some((pin) => pin.toUpperCase() === shown)) return null;
  if (socket instanceof TLSSocket && tls.names?.some((name) => vouchedNames(socket).includes(name)) === true)
    return null;
  const accepted = [
    ...tls.sha256,
    ...(tls.names ?? []).map((name) => `a publicly trusted certificate for ${name}`),
  ];
  return `its certificate fingerprint is ${shown ?? 'missing'}, but the inventory pins ${accepted.join(' and ')}`;
}

/**
 * The DNS names in the server's certificate, if the connection's CAs trust it. The address that was dialed is ignored.
 */
export function vouchedNames(socket: TLSSocket): string[] {
  // Node compares the name only after it has verified the chain and the dates.
  if (!socket.authorized && String(socket.authorizationError) !== 'ERR_TLS_CERT_ALTNAME_INVALID') return [];
  const certificate: { subjectaltname?: string | undefined } = socket.getPeerCertificate();
  // Node quotes and escapes a value that contains a separator, so such a value never matches.
  return (certificate.subjectaltname ?? '')
    .split(', ')
    .flatMap((entry) => /^DNS:((?:\*\.)?[a-z0-9][a-z0-9.-]*)$/i.exec(entry)?.[1]?.toLowerCase() ?? []);
}

/** Node.js 24 recommends one of its own flags, which an owner cannot pass to the service. */
const NODE_ADVICE = /; if the root CA .*--use-system-ca/;

/** Adds advice for the server's owner to the error of a failed handshake. */
export function withCertificateHint(why: string, setting = 'tls: { fingerprint: … }'): string {
  return /self-signed certificate|unable to (get|verify)\b.*\bcertificate/.test(why)
    ? `${why.replace(NODE_ADVICE, '')}; if you trust this server, pin its certificate with ${setting}`
    : why;
}

/** SHA-256, upper case with colons; undefined if the socket's handshake did not include a certificate. */
function fingerprintOf(socket: unknown): string | undefined {
  if (!(socket instanceof TLSSocket)) return undefined;
  const certificate: { fingerprint256?: string } = socket.getPeerCertificate();
  return certificate.fingerprint256;
}

function readCa(path: string): string {
  let pem: string;
  try {
    pem = readRegularText(path, { most: CA_BYTES_MAX });
  } catch (error) {
    throw new InputError(`The CA file ${path} cannot be read: ${messageOf(error)}.`, { cause: error });
  }
  try {
    // OpenSSL ignores data that it can't parse, which would make the server appear untrusted.
    void new X509Certificate(pem);
    return pem;
  } catch (error) {
    throw new InputError(`The CA file ${path} contains no PEM certificate.`, {
      hint: 'On a Proxmox VE node, the CA file is /etc/pve/pve-root-ca.pem.',
      cause: error,
    });
  }
}
