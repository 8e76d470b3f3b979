/** References in the inventory: to secrets, to addresses that may be secret, to programs. */

/** A URL as it is written, or a reference to the place where a secret URL is kept. */
export type UrlRef = { readonly kind: 'url'; readonly url: string } | SecretRef;

/**
 * The inventory after defaults and inheritance have been applied: what the rest of the program works with.
 * Durations are milliseconds, sizes bytes, paths absolute. The schema of the files is in inventory/schema/.
 */

/** The place where a secret is to be found; never the secret itself. `file` is an absolute path. */
export type SecretRef =
  | { readonly kind: 'env'; readonly name: string }
  | { readonly kind: 'file'; readonly path: string };

/**
 * How a server's certificate is checked. `fingerprint`: it has to be one of these (SHA-256, upper case with colons;
 * each node has a certificate of its own); `ca`: a PEM file.
 */
export type Tls =
  | { readonly kind: 'system' }
  | { readonly kind: 'ca'; readonly path: string }
  | {
      readonly kind: 'fingerprint';
      readonly sha256: readonly string[];
      /** A certificate for one of these names is accepted, too, if the system's roots vouch for it. */
      readonly names?: readonly string[] | undefined;
    }
  | { readonly kind: 'insecure' };

/** A monitor that hears of every run; `tls` undefined: its certificate is checked by the system's roots. */
export type MonitorEndpoint = UrlRef & { readonly tls?: Tls | undefined };

export interface Hook {
  readonly path: string;
  readonly args: readonly string[];
  readonly timeoutMs: number;
}
