/** Who is told what, and by which way. */

import type { SecretRef, Hook, Tls, UrlRef } from './references.ts';

/** The subjects of the messages that people get. */
export type Topic = 'down' | 'up' | 'failover' | 'restart' | 'returned' | 'needs-person' | 'brake';

/** How its server's certificate is checked; undefined: by the system's roots. */
interface TlsOptions {
  readonly tls?: Tls | undefined;
}

/** A way to tell people. `exec`: the program's path is absolute. */
export type NotifyChannel =
  | (TlsOptions & {
      readonly kind: 'email';
      readonly server: {
        readonly host: string;
        readonly port: number;
        /** TLS from the first byte on. Otherwise STARTTLS is needed, unless `plaintext`. */
        readonly tls: boolean;
        readonly plaintext: boolean;
      };
      readonly user?: string;
      readonly password?: SecretRef;
      readonly from: string;
      readonly to: readonly string[];
    })
  | (TlsOptions & { readonly kind: 'ntfy'; readonly url: UrlRef; readonly token?: SecretRef })
  | { readonly kind: 'slack' | 'discord'; readonly url: SecretRef }
  | (TlsOptions & {
      readonly kind: 'telegram';
      readonly url: string;
      readonly token: SecretRef;
      readonly chat: string;
    })
  | (TlsOptions & { readonly kind: 'gotify'; readonly url: string; readonly token: SecretRef })
  | (TlsOptions & {
      readonly kind: 'webhook';
      readonly url: UrlRef;
      readonly method: 'POST' | 'PUT';
      readonly headers: Readonly<Record<string, string | SecretRef>>;
      /** A template; undefined: everything as JSON. */
      readonly body?: string;
    })
  | ({ readonly kind: 'exec' } & Hook);

export interface NotifyTarget {
  /** Unique. */
  readonly name: string;
  readonly topics: readonly Topic[];
  readonly via: NotifyChannel;
  /** The URL that its messages link to. */
  readonly statusPage?: string;
}

export interface NotifyConfig {
  readonly to: readonly NotifyTarget[];
  /** The message is repeated after this time as long as a person is needed; null: less and less often. */
  readonly repeatMs: number | null;
}
