/** Decides whether the current copy's lineage line must be written again, and with which content. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import { isRetired, parseLineage, type Lineage } from '../../model/copies/lineage.ts';
import { parseOnbootNote } from '../../model/copies/onboot-note.ts';
import type { Copy } from '../../model/decision.ts';
import { viewsOf } from './clusters-and-vmids.ts';
import { allCopies, type Copies } from './find-copies.ts';
import { whyLeftAlone, type Subject } from './identity.ts';
import { copyKey } from './names.ts';
import { outdatedGate } from './outdated-view.ts';
import { lineOf } from './recorded-copies.ts';

type ObservedSubject = Subject & { readonly observation: Observation };

/**
 * The line that the current copy lacks; null: it has its line, needs none, or the view is too incomplete to write one.
 * `operation` and `at` are used if the line begins a new generation.
 */
export function missingLine(
  subject: ObservedSubject,
  copies: Copies,
  fresh: Pick<Lineage, 'operation' | 'at'>,
): Lineage | null {
  const { guest, observation, record } = subject;
  const { current, superseded } = copies;
  const detail = current === null ? undefined : detailOfCopy(observation, current);
  if (current === null || detail?.lock !== null || lineOf(subject, current) !== undefined) return null;
  const found = parseLineage(detail.description);
  const inherited = found?.container === guest.name ? found : null;
  if (current.epoch === 0 && inherited === null) return null;
  if (!isViewComplete(subject, copies, current) || isBeingMoved(detail)) return null;
  if (whyLeftAlone(subject, current) !== null) return null;
  const { cluster, node, vmid } = current;
  const base = { container: guest.name, cluster, node, vmid, phase: 'live' } as const;
  // The guest was restored from the backup of a later copy, whose generation must not be reused or lowered.
  if (inherited !== null && (inherited.epoch > current.epoch || current.epoch === 0))
    return {
      ...base,
      ...fresh,
      epoch: inherited.epoch + 1,
      supersedes: copyKey(inherited, cluster),
      source: '',
      // The backups that it has had since that restore remain its own.
      was: current.epoch,
      wasSince: inherited.at,
    };
  const saved = record?.known?.line;
  if (saved?.epoch === current.epoch && saved.vmid === vmid) return { ...saved, ...base };
  const [before] = superseded;
  return {
    ...base,
    epoch: current.epoch,
    supersedes: before === undefined ? '' : copyKey(before, cluster),
    operation: current.operation ?? fresh.operation,
    source: current.source ?? '',
    at: Math.round(current.since),
    ...(current.was === undefined ? {} : { was: current.was.epoch, wasSince: current.was.since }),
  };
}

function isViewComplete(
  { guest, observation, record }: ObservedSubject,
  copies: Copies,
  current: Copy,
): boolean {
  return (
    copies.problems.length + copies.pending.length === 0 &&
    outdatedGate(observation, current) === null &&
    viewsOf(guest, observation, record).every(({ quorate }) => quorate) &&
    allCopies(copies).every(({ cluster, node }) => apiResponds(observation.clusters[cluster], node))
  );
}

/** Another ProxWarden host may be moving the guest, and its marks must stay. */
function isBeingMoved(detail: GuestDetail): boolean {
  return (isRetired(detail) && detail.status !== 'running') || parseOnbootNote(detail.description) !== null;
}
