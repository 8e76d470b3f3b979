/** The datacenter options by which Proxmox VE 9.3 restricts new vmids and tokens. */

import * as z from 'zod';
import { DAY_MS, HOUR_MS } from '../../util/units.ts';

/** An enforced `next-id`. The upper boundary is outside the range. */
export const VmidRange = z.object({ lower: z.number(), upper: z.number() });

export interface TokenPolicy {
  readonly requiresExpiry: boolean;
  readonly maxLifetimeMs: number | null;
  readonly requiresSeparation: boolean;
  readonly forbidsExtension: boolean;
}

export interface Policies {
  /** Null: a new guest may have any vmid. */
  readonly vmids: z.infer<typeof VmidRange> | null;
  readonly token: TokenPolicy;
}

export interface TokenTerms {
  /** Seconds since the epoch; 0: never. */
  readonly expire: number;
  readonly separated: boolean;
}

const DEFAULT_LIFETIME_MS = 365 * DAY_MS;

/** The longest-lived token that the policy allows now. */
export function tokenTerms(
  { requiresExpiry, maxLifetimeMs, requiresSeparation }: TokenPolicy,
  now: number,
): TokenTerms {
  // The node's clock may be behind.
  const lifetimeMs =
    maxLifetimeMs === null ? DEFAULT_LIFETIME_MS : maxLifetimeMs - Math.min(HOUR_MS, maxLifetimeMs / 10);
  const expires = requiresExpiry || maxLifetimeMs !== null;
  return { expire: expires ? Math.floor((now + lifetimeMs) / 1000) : 0, separated: requiresSeparation };
}
