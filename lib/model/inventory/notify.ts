/** Notification targets, their topics and their channels. */

import type { SecretRef, Hook, Tls, UrlRef } from './references.ts';

/** The topics that a notification target can subscribe to. */
export type Topic = 'down' | 'up' | 'failover' | 'restart' | 'returned' | 'needs-person' | 'brake';

/** How the server's certificate is verified; undefined: against the system's root CAs. */
interface TlsOptions {
  readonly tls?: Tls | undefined;
}

/** A notification channel. `exec`: the program's path is absolute. */
export type NotifyChannel =
  | (TlsOptions & {
      readonly kind: 'email';
      readonly server: {
        readonly host: string;
        readonly port: number;
        /** Implicit TLS. Otherwise STARTTLS is required, unless `plaintext` is set. */
        readonly tls: boolean;
        readonly plaintext: boolean;
      };
      readonly user?: string;
      readonly password?: SecretRef;
      readonly from: string;
      readonly to: readonly string[];
    })
  | (TlsOptions & {
      readonly kind: 'ntfy';
      readonly url: UrlRef;
      readonly token?: SecretRef;
      /** Its alerts have buttons that confirm a failover. */
      readonly confirm?: true;
    })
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
  | { readonly kind: 'proxmox' }
  | ({ readonly kind: 'exec' } & Hook);

export interface NotifyTarget {
  /** Unique. */
  readonly name: string;
  readonly topics: readonly Topic[];
  readonly via: NotifyChannel;
  /** The URL that its messages link to. */
  readonly statusPage?: string;
}

/** Proxmox VE's mail often does not leave a home network, so that target counts only if there is no other. */
export function mainTargets(targets: readonly NotifyTarget[]): readonly NotifyTarget[] {
  const direct = targets.filter(({ via }) => via.kind !== 'proxmox');
  return direct.length > 0 ? direct : targets;
}

export interface NotifyConfig {
  readonly to: readonly NotifyTarget[];
  /** An alert is repeated at this interval while action is required; null: at increasing intervals. */
  readonly repeatMs: number | null;
  /** Enables the block in the datacenter notes, and the cluster log. Absent: the owner has not decided. */
  readonly showInProxmox?: boolean;
}
