/** The guest kinds and storages that a sequence runs on. */

import type { Site } from './driver.ts';

export const KINDS = ['container', 'vm'] as const;
export type Kind = (typeof KINDS)[number];

/** A guest kind, the storage of its disks on every node, and the shared storage of its backups. */
export interface Combination {
  readonly guest: Kind;
  readonly storage: string;
  readonly backup: string;
}

/** The combination that every site has. */
export function baseOf({ storage }: Pick<Site, 'storage'>): Combination {
  return { guest: 'container', storage: storage.local, backup: storage.backup };
}

export function nameOf({ guest, storage, backup }: Combination): string {
  return `${guest}+${storage}+${backup}`;
}

/** The site as a sequence on that combination sees it. */
export function withStorages<One extends Site>(site: One, { storage, backup }: Combination): One {
  return { ...site, storage: { ...site.storage, local: storage, backup } };
}

/** The IDs of all storages that sequences write to. */
export function storagesOf(site: Pick<Site, 'storage' | 'combinations'>): string[] {
  const ids = [baseOf(site), ...site.combinations].flatMap(({ storage, backup }) => [storage, backup]);
  return [...new Set([...ids, site.storage.shared ?? site.storage.backup])];
}
