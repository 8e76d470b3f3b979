/**
 * A guest's role for ProxWarden. Its notes decide, never its node or its pool. A vmid can only rule a role out: a
 * standby keeps its vmid when it takes over, and is an ordinary copy from then on. Pure.
 */

import { detailOf, lineAt } from '../cluster/guest-lookup.ts';
import type { ClusterView, GuestView } from '../cluster/observation.ts';
import { REHEARSAL_GUEST_NAME } from '../rehearsal.ts';
import { DRILL_TAG, hasDrillLine, isDrillVmid } from './drill.ts';
import { lineageMatchesGuest, parseLineage, PROXWARDEN_TAG, type Lineage } from './lineage.ts';
import { parseStandby, STANDBY_TAG } from './standby.ts';

/**
 * - `copy`: a copy of a protected guest, current or old. It may contain data that exists nowhere else.
 * - `standby`: it waits to take over.
 * - `test`: it belongs to a drill or a rehearsal.
 * - `unknown`: it has a vmid for tests and standbys, and its notes were not read, or its restore has not written them
 *   yet.
 * - `other`: an original, or a guest that ProxWarden has nothing to do with.
 */
export type GuestRole = 'copy' | 'standby' | 'test' | 'unknown' | 'other';

type ListedGuest = Pick<GuestView, 'node' | 'vmid'> & { readonly tags: readonly string[] };

export interface GuestNotes {
  readonly cluster: string;
  readonly line: Lineage | null;
  /** Undefined: only the lineage line is known. */
  readonly description?: string | undefined;
}

export function parseGuestNotes(cluster: string, description: string): GuestNotes {
  return { cluster, line: parseLineage(description), description };
}

/**
 * Without `notes`, the tags decide, which mirror them. A token may be unable to set tags, and a failed node's guests
 * lose them.
 */
export function roleOf({ node, vmid, tags }: ListedGuest, notes?: GuestNotes): GuestRole {
  const isReserved = isDrillVmid(vmid);
  if (notes?.line != null && lineageMatchesGuest(notes.line, { cluster: notes.cluster, node, vmid }))
    return isReserved && notes.line.container === REHEARSAL_GUEST_NAME ? 'test' : 'copy';
  if (!isReserved)
    return notes?.description === undefined && tags.includes(PROXWARDEN_TAG) ? 'copy' : 'other';
  if (notes?.description !== undefined && notes.description !== '') {
    if (parseStandby(notes.description)?.vmid === vmid) return 'standby';
    if (hasDrillLine(notes.description)) return 'test';
  }
  if (tags.includes(DRILL_TAG)) return 'test';
  if (tags.includes(STANDBY_TAG)) return 'standby';
  if (tags.includes(PROXWARDEN_TAG)) return 'copy';
  return (notes?.description ?? '') === '' ? 'unknown' : 'other';
}

/** The role of a listed guest, by what the view has read of it. */
export function roleInView(view: ClusterView, guest: ListedGuest): GuestRole {
  const line = lineAt(view, guest) ?? null;
  return roleOf(guest, { cluster: view.cluster, line, description: detailOf(view, guest)?.description });
}
