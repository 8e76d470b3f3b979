/** Finds what a node's responses lack to prove that a copy is stopped and stays stopped. Pure. */

import { guestLabel, haSid, isHaSidOf } from '../../model/cluster/guest-kind.ts';
import { detailOf, listedAt } from '../../model/cluster/guest-lookup.ts';
import { isUnread } from '../../model/cluster/last-task.ts';
import type { ClusterView, GuestDetail, NodeView } from '../../model/cluster/observation.ts';
import { strandedAt } from '../../model/cluster/stranded.ts';
import type { Copy } from '../../model/decision.ts';
import { hasNoConfig } from '../copies/outdated-view.ts';
import { copyThatTookVmid } from '../copies/same-vmid.ts';
import { isMovedConfigBlocked } from '../copies/stranded.ts';
import { isFresh } from './evidence.ts';

type CopyPlace = Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>;

/**
 * Evidence that an online node's responses lack. `isContradicted`: the node reported the opposite; otherwise its
 * response is absent or stale.
 */
interface EvidenceGap {
  readonly text: string;
  readonly isContradicted: boolean;
}

const contradicted = (text: string): EvidenceGap => ({ text, isContradicted: true });
const unconfirmed = (text: string): EvidenceGap => ({ text, isContradicted: false });

export function gapsForStopped(
  view: ClusterView,
  node: NodeView | undefined,
  { node: name, vmid, type }: CopyPlace,
  now: number,
): EvidenceGap[] {
  const detail = detailOf(view, { node: name, vmid });
  const moved = copyThatTookVmid(view, { node: name, vmid }) !== null;
  const stranded = strandedAt(view, { node: name, vmid });
  const missing =
    detail !== undefined
      ? gapsInDetail(detail, now)
      : moved || stranded !== undefined || hasNoConfig(view, { node: name, vmid })
        ? []
        : [unconfirmed(unreadDetailText(view, { cluster: view.cluster, node: name, vmid, type }))];
  if (stranded?.movedTo != null && !isMovedConfigBlocked(view, stranded)) {
    const what = `${guestLabel({ vmid, type })} on ${stranded.movedTo.node}`;
    missing.push(
      stranded.movedTo.onboot === null
        ? unconfirmed(`the state of ${what} is unknown`)
        : contradicted(`${what} has onboot=1`),
    );
  }
  if (node?.netstat == null) missing.push(unconfirmed('the netstat of the node could not be read'));
  else if (node.netstat.includes(vmid) && detail?.savedStopped !== true)
    missing.push(contradicted(`the netstat of the node shows an interface of ${guestLabel({ vmid, type })}`));
  // The HA manager's entry for that vmid is about the new copy.
  if (moved) return missing;
  if (view.haProblem !== undefined)
    missing.push(unconfirmed(`the requested HA state is unknown (${view.haProblem})`));
  const ha = view.ha.find((entry) => isHaSidOf(entry.sid, vmid));
  if (ha !== undefined && ha.state !== 'disabled' && ha.state !== 'stopped' && ha.state !== 'ignored')
    missing.push(contradicted(`the requested HA state of ${haSid({ vmid, type })} is ${ha.state}`));
  return missing;
}

/**
 * Describes a copy whose details were not read. A healthy guest's status is not queried in every run, and the cluster's
 * list is sufficient for a message.
 */
function unreadDetailText(view: ClusterView, { node, vmid, type }: CopyPlace): string {
  const listed = listedAt(view, { node, vmid });
  const listNote = listed === undefined ? '' : `; the cluster lists it as ${listed.status}`;
  return `the state of ${guestLabel({ vmid, type })} was not read from its node${listNote}`;
}

function gapsInDetail(detail: GuestDetail, now: number): EvidenceGap[] {
  const { status } = detail;
  const missing: EvidenceGap[] = [];
  if (!isFresh(detail.readAt, now))
    missing.push(
      unconfirmed(
        `the state of ${guestLabel(detail)} was read ${Math.round((now - detail.readAt) / 1000)} s ago`,
      ),
    );
  if (status === null) missing.push(unconfirmed(`the state of ${guestLabel(detail)} is unknown`));
  else if (status !== 'stopped') missing.push(contradicted(`${guestLabel(detail)} is ${status}`));
  if (detail.starting !== undefined)
    missing.push(contradicted(`a ${detail.starting} task of ${guestLabel(detail)} is in progress`));
  // A guest is reported as stopped until its start has finished.
  if (isUnread(detail.lastTask))
    missing.push(
      unconfirmed(`a start of ${guestLabel(detail)} may be in progress (${detail.lastTask.unread})`),
    );
  if (detail.onboot) missing.push(contradicted(`${guestLabel(detail)} has onboot=1`));
  return missing;
}
