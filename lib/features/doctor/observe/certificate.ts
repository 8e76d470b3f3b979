/** Reads the certificate that an endpoint presents, whoever signed it. Nothing is sent over that connection. */

import type { Runtime } from '../../../model/runtime.ts';
import { FailedError } from '../../../util/errors.ts';
import type { CertificateFacts } from '../decide/facts.ts';

/** Returns null if no certificate can be read. Rejects only when `signal` aborts. */
export async function tryReadCertificate(
  endpoint: string,
  runtime: Pick<Runtime, 'certificate'>,
  signal?: AbortSignal,
): Promise<CertificateFacts | null> {
  try {
    const { sha256, validTo, vouchedNames } = await runtime.certificate(endpoint, { signal });
    const expires = Date.parse(validTo);
    return Number.isNaN(expires) ? null : { fingerprint: sha256, expires, vouchedNames };
  } catch (error) {
    if (error instanceof FailedError) return null;
    throw error;
  }
}
