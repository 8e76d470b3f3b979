/** Computes a semantic fingerprint of the inventory. It is the same on every host, however the files are formatted. */

import { createHash } from 'node:crypto';
import { sep } from 'node:path';
import type { Inventory } from '../model/inventory/inventory.ts';

/** The SHA-256 (hexadecimal) of the resolved inventory. The locations of its entries (file, line) are ignored. */
export function inventoryDigest(
  inventory: Pick<Inventory, 'dir' | 'clusters' | 'guests' | 'mutual' | 'limits' | 'keepApart'>,
): string {
  const { clusters, guests, mutual, limits, keepApart } = inventory;
  // The nodes of a mutual pair compare their digests, also while one of them has a release without these fields.
  const entries = Object.entries(guests).map(
    ([name, guest]) =>
      [
        name,
        { ...guest, isRebootGraceSet: undefined, failover: { ...guest.failover, isVerifySet: undefined } },
      ] as const,
  );
  const containers = withoutLocations(Object.fromEntries(entries));
  const text = canonicalJson(
    { clusters: withoutLocations(clusters), containers, mutual, limits, keepApart },
    inventory.dir + sep,
  );
  return createHash('sha256').update(text).digest('hex');
}

/** What the nodes of a mutual pair compare. It includes the notification targets, but each may have its own heartbeat. */
export function sharedDigest({ digest, notify, dir }: Pick<Inventory, 'digest' | 'notify' | 'dir'>): string {
  return createHash('sha256')
    .update(digest)
    .update(canonicalJson(notify, dir + sep))
    .digest('hex')
    .slice(0, 12);
}

function withoutLocations(table: Readonly<Record<string, object>>): Record<string, object> {
  return Object.fromEntries(
    Object.entries(table).map(([name, entry]) => [name, { ...entry, file: undefined, line: undefined }]),
  );
}

/** JSON with sorted keys, and with paths that begin with `dir` made relative to it. */
export function canonicalJson(value: unknown, dir = '\u0000'): string {
  if (typeof value === 'string')
    return JSON.stringify(value.startsWith(dir) ? `./${value.slice(dir.length)}` : value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null';
  if (Array.isArray(value)) return `[${value.map((item) => canonicalJson(item, dir)).join(',')}]`;
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  const sorted = entries.toSorted(([a], [b]) => (a < b ? -1 : Number(a > b)));
  return `{${sorted.map(([key, item]) => `${JSON.stringify(key)}:${canonicalJson(item, dir)}`).join(',')}}`;
}
