/** HTTP digest authentication (RFC 7616) with `qop=auth`, limited to what plugs use: SHA-256 (Shelly) and MD5. */

import { createHash } from 'node:crypto';

/** In characters. No plug sends a longer challenge. */
const CHALLENGE_MAX = 2000;

export interface DigestRequest {
  /** The `WWW-Authenticate` header of the 401 response. */
  readonly challenge: string;
  readonly method: string;
  /** Path and query, as they are sent. */
  readonly uri: string;
  readonly user: string;
  readonly password: string;
  readonly cnonce: string;
}

/** The `Authorization` header that answers the challenge; null: the challenge is of an unknown kind. */
export function digestAuthorization(request: DigestRequest): string | null {
  const { challenge, method, uri, user, password, cnonce } = request;
  if (!/^digest\s/i.test(challenge) || challenge.length > CHALLENGE_MAX) return null;
  const fieldsByName = new Map<string, string>();
  for (const [, name = '', quoted, bare] of challenge.matchAll(/([a-z]+)\s*=\s*(?:"([^"]*)"|([^\s,]+))/gi))
    fieldsByName.set(name.toLowerCase(), quoted ?? bare ?? '');
  const algorithm = fieldsByName.get('algorithm') ?? 'MD5';
  const hash = { 'SHA-256': 'sha256', MD5: 'md5' }[algorithm.toUpperCase()];
  const [realm, nonce, opaque] = [
    fieldsByName.get('realm'),
    fieldsByName.get('nonce'),
    fieldsByName.get('opaque'),
  ];
  const offered = (fieldsByName.get('qop') ?? '').split(',').map((option) => option.trim());
  if (hash === undefined || realm === undefined || nonce === undefined || !offered.includes('auth'))
    return null;
  const digest = (text: string): string => createHash(hash).update(text).digest('hex');
  const count = '00000001';
  const response = digest(
    [digest(`${user}:${realm}:${password}`), nonce, count, cnonce, 'auth', digest(`${method}:${uri}`)].join(
      ':',
    ),
  );
  const fields = [
    `username="${user}"`,
    `realm="${realm}"`,
    `nonce="${nonce}"`,
    `uri="${uri}"`,
    `algorithm=${algorithm}`,
    'qop=auth',
    `nc=${count}`,
    `cnonce="${cnonce}"`,
    `response="${response}"`,
    ...(opaque === undefined ? [] : [`opaque="${opaque}"`]),
  ];
  return `Digest ${fields.join(', ')}`;
}
