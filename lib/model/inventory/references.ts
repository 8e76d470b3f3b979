/** References in the inventory: to secrets, to addresses that may be secret, to programs. */

/** A literal URL, or a reference to a secret that contains the URL. */
export type UrlRef = { readonly kind: 'url'; readonly url: string } | SecretRef;

/**
 * The resolved inventory, after defaults and inheritance, is what the rest of the program works with. Durations are
 * milliseconds, sizes bytes, paths absolute. The schema of the files is in inventory/schema/.
 */

/** The location of a secret, never the secret itself. The path of a `file` is absolute. */
export type SecretRef =
  | { readonly kind: 'env'; readonly name: string }
  | { readonly kind: 'file'; readonly path: string };

/**
 * How a server's certificate is verified. `fingerprint`: it must match one of these (SHA-256, upper case with colons;
 * each node has its own certificate). `ca`: a PEM file.
 */
export type Tls =
  | { readonly kind: 'system' }
  | { readonly kind: 'ca'; readonly path: string }
  | {
      readonly kind: 'fingerprint';
      readonly sha256: readonly string[];
      /** A certificate for one of these names is also accepted if it chains to the system's root CAs. */
      readonly names?: readonly string[] | undefined;
    }
  | { readonly kind: 'insecure' };

/**
 * A monitor that is notified of every run. `tls` undefined: its certificate is verified against the system's root CAs.
 */
export type MonitorEndpoint = UrlRef & { readonly tls?: Tls | undefined };

export interface Hook {
  readonly path: string;
  readonly args: readonly string[];
  readonly timeoutMs: number;
}
