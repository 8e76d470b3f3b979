/**
 * Creates connections to HTTP APIs. If an endpoint's certificate does not match, the connection is closed before any
 * part of a request, and so the token, is sent.
 */

import { createSecureContext } from 'node:tls';
import { setFlagsFromString } from 'node:v8';
import { Agent, buildConnector, Pool, type Dispatcher } from 'undici';
import type { Tls } from '../model/inventory/references.ts';
import type { SavedAddress } from '../model/runtime.ts';
import { FingerprintError, InputError } from '../util/errors.ts';
import { once } from '../util/once.ts';
import { certificateOptions, fingerprintMismatch } from './certificate.ts';
import { limitConnections } from './limit-connections.ts';
import { addressOptions, lookupWith, type AddressOptions } from './lookup.ts';

/**
 * undici's HTTP parser is WebAssembly, which V8 would optimize in every process, for 30 MB and no gain. Call this as late
 * as possible: Node's own modules load more slowly once a flag has changed.
 */
function keepParserUnoptimized(): void {
  setFlagsFromString('--no-wasm-dynamic-tiering --no-wasm-tier-up');
}

/** The options of a connection. The time limit includes a slow name server. */
function connectOptions(saved?: SavedAddress): AddressOptions & { timeout: number } {
  return { timeout: 3000, ...addressOptions(lookupWith(saved)) };
}

/** A pool has at most eight connections, each with one request at a time; idle ones are kept for the next. */
const POOL = { connections: 8, pipelining: 1 } as const;

/**
 * A dispatcher for one HTTPS endpoint. `system` means the roots that Node comes with, plus $NODE_EXTRA_CA_CERTS. Throws
 * InputError when the endpoint isn't https or the CA file cannot be used.
 */
export async function endpointDispatcher(
  endpoint: string,
  tls: Tls,
  saved?: SavedAddress,
): Promise<Dispatcher> {
  const url = new URL(endpoint);
  if (url.protocol !== 'https:')
    throw new InputError(
      `${url.origin} does not use HTTPS, so the server cannot be verified and credentials would be sent unencrypted.`,
    );
  keepParserUnoptimized();
  return limitConnections(
    new Pool(url.origin, {
      ...POOL,
      connect: connector(url.origin, tls, tls.kind === 'insecure' ? undefined : saved),
    }),
  );
}

/** A dispatcher for any HTTP(S) address; certificates are checked against the roots that Node comes with. */
export function plainDispatcher(saved?: SavedAddress): Dispatcher {
  keepParserUnoptimized();
  const [verified, plain] = [buildConnector(connectOptions(saved)), buildConnector(connectOptions())];
  return new Agent({
    ...POOL,
    connect: (target, callback) => (target.protocol === 'https:' ? verified : plain)(target, callback),
  });
}

function connector(origin: string, tls: Tls, saved?: SavedAddress): buildConnector.connector {
  if (tls.kind === 'fingerprint') return pinned(origin, tls, saved);
  const options = certificateOptions(tls);
  // Otherwise Node would reload the CA certificates for each connection.
  return buildConnector({
    ...connectOptions(saved),
    ...options,
    secureContext: createSecureContext(options),
  });
}

/** The TLS context shared by connections that consult no CA. */
const noAuthority = once(() => createSecureContext({ ca: [] }));

/** Accepts only certificates with these fingerprints or names. */
function pinned(origin: string, tls: Tls, saved?: SavedAddress): buildConnector.connector {
  const options = certificateOptions(tls);
  const secureContext = options.ca === undefined ? createSecureContext() : noAuthority();
  const how = { ...connectOptions(saved), ...options, secureContext };
  // A resumed session has no certificate to compare, so none is kept.
  const connect = buildConnector({ ...how, maxCachedSessions: 0 });
  return (target, callback) =>
    connect(target, (...args) => {
      const [error, socket] = args;
      if (error !== null) return callback(error, null);
      const mismatch = fingerprintMismatch(socket, tls);
      if (mismatch === null) return callback(null, socket);
      socket.destroy();
      return callback(
        new FingerprintError(`${origin}: ${mismatch}.`, {
          outcome: 'not-sent',
          hint: 'If the certificate was renewed, verify the new fingerprint on the node, then replace the old one in the inventory.',
        }),
        null,
      );
    });
}
