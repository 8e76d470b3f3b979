/** The schema for how a server's certificate is checked. It is the same everywhere in the inventory. */
import * as z from 'zod';
import { parseFingerprint } from './addresses.ts';
import * as f from './schema/fields.ts';
import type { Tls, UrlRef } from '../model/inventory/references.ts';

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
        'SHA-256 of the certificate, or a list with that of each node: an endpoint must show one of them. The safest choice.',
      ),
    names: z
      .array(f.text(/^(\*\.)?[a-z0-9][a-z0-9.-]{0,252}$/, 'a lower-case DNS name', 'pve1.example.org'))
      .min(1)
      .max(64)
      .optional()
      .describe(
        'Accepts a publicly trusted certificate that lists one of these names, at any address. It stays valid when ACME renews the certificate. May be combined with fingerprint.',
      )
      .meta({ written: [['pve1.example.org']] }),
    ca: z
      .string()
      .min(1)
      .optional()
      .describe('PEM file: inside the inventory folder, or an absolute path on the runner.')
      .meta({ written: ['/etc/proxwarden/pve-root-ca.pem'] }),
    insecure: z
      .boolean()
      .optional()
      .describe('true: any certificate is accepted, and anyone in between gets the token or password.'),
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
        'says several ways to check the certificate',
        'keep one of fingerprint, ca, insecure',
      );
    return modes[0] ?? { kind: 'system' };
  });

/** The optional `tls` key, for an address that may not use TLS. */
export const serverTls = tls
  .optional()
  .describe(
    "How the server's certificate is checked, if it is self-signed or of a CA of your own. Default: the system's roots.",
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
    ? f.refuse(context, 'stands beside an address without a certificate', 'write https://, or leave it out', [
        'tls',
      ])
    : { tls: given };
}
