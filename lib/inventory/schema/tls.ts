/** The schema for how a server's certificate is checked. It is the same everywhere in the inventory. */

import * as z from 'zod';
import type { Tls, UrlRef } from '../../model/inventory/references.ts';
import { parseFingerprint } from '../addresses.ts';
import * as f from './fields.ts';

const fingerprint = z
  .string()
  .meta({ pattern: '^([0-9A-Fa-f]{2}:?){31}[0-9A-Fa-f]{2}$' })
  .transform((value, context): string => {
    const fix = 'write its 64 hexadecimal digits, with or without colons';
    return parseFingerprint(value) ?? f.refuse(context, 'is not a SHA-256 fingerprint', fix);
  });

const fingerprints = z.union([
  fingerprint.transform((sha256): string[] => [sha256]),
  z.array(fingerprint).min(1).max(64),
]);

/** How a certificate is checked, as it is written. */
export const tls = f
  .strict({
    fingerprint: fingerprints
      .optional()
      .describe(
        'SHA-256 fingerprint of the certificate, or a list with one per node. This is the safest option.',
      ),
    names: z
      .array(f.text(/^(\*\.)?[a-z0-9][a-z0-9.-]{0,252}$/, 'a lower-case DNS name', 'pve1.example.org'))
      .min(1)
      .max(64)
      .optional()
      .describe(
        'Accepts a publicly trusted certificate for one of these names at any address, also after an ACME renewal. May be combined with `fingerprint`.',
      )
      .meta({ written: [['pve1.example.org']] }),
    ca: z
      .string()
      .min(1)
      .optional()
      .describe('CA certificate (PEM), as a path in the inventory directory or an absolute path.')
      .meta({ written: ['/etc/proxwarden/pve-root-ca.pem'] }),
    insecure: z
      .boolean()
      .optional()
      .describe('Accepts any certificate. A man in the middle can then read the token or password.'),
  })
  .transform((given, context): Tls => {
    const modes: Tls[] = [];
    const { fingerprint: sha256, names } = given;
    if (names !== undefined) modes.push({ kind: 'fingerprint', sha256: sha256 ?? [], names });
    else if (sha256 !== undefined) modes.push({ kind: 'fingerprint', sha256 });
    if (given.ca !== undefined) modes.push({ kind: 'ca', path: given.ca });
    if (given.insecure === true) modes.push({ kind: 'insecure' });
    if (modes.length > 1)
      return f.refuse(
        context,
        'has more than one verification method',
        'keep one of fingerprint, ca, insecure',
      );
    return modes[0] ?? { kind: 'system' };
  });

/** The optional `tls` key, for an address that may not use TLS. */
export const serverTls = tls
  .optional()
  .describe(
    'Certificate verification, for a self-signed certificate or a private CA. Default: the system’s CAs.',
  );

/** The `tls` of a mapping with `url` and `tls`. It is refused if the address has no certificate to check. */
export function tlsForUrl(
  url: string | UrlRef,
  given: Tls | undefined,
  context: Parameters<typeof f.refuse>[0],
): { readonly tls?: Tls } {
  if (given === undefined || given.kind === 'system') return {};
  const address = typeof url === 'string' ? url : url.kind === 'url' ? url.url : '';
  return address.startsWith('http:')
    ? f.refuse(context, 'requires an https URL', 'use https://, or remove tls', ['tls'])
    : { tls: given };
}
