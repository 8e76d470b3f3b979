/**
 * Extends a confirmation that a node is off to the end of the recovery that it was given for. Hours later, the operator's
 * statement alone proves nothing. But a node that cannot have quorum starts no guest when it boots, and one that joins
 * the cluster is seen by the next poll. Pure.
 */

import { fencesOf, nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Inventory, Target } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { hasRequestedStart } from '../../model/phase.ts';
import type { Situation } from '../../model/situation.ts';
import { MAX_CLOCK_SKEW_MS } from '../../model/state/clock-skew.ts';
import type { Confirmation } from '../../model/state/confirmation.ts';
import type { Recovery } from '../../model/state/recovery.ts';
import type { State } from '../../model/state/state.ts';
import { HOUR_MS, MINUTE_MS } from '../../util/units.ts';
import { confirmationStatus } from '../nodes/confirmed-off.ts';
import { deviceVotes, type VoteFacts } from '../nodes/quorum-without.ts';
import { poweredNodes } from '../nodes/unreachable-since.ts';
import { responseFrom, whyRequestIsVoid } from './failed-reads.ts';

export const EXTENSION_MS = 4 * HOUR_MS;
/** Less than a node needs to boot, to run its guests and to fail again. */
export const MAX_POLL_GAP_MS = 2 * MINUTE_MS;

/** Records a confirmation. What is known about the same outage is kept. */
export function addConfirmation(state: State, place: string, given: Omit<Confirmation, 'silentAt'>): void {
  const known = state.fenceConfirmed[place];
  const isSameOutage =
    known !== undefined && (state.lastSeenOnline[place] ?? 0) <= known.at + MEMBERSHIP_LAG_MS;
  state.fenceConfirmed[place] = {
    ...(isSameOutage && known.lacksQuorumAlone === true ? { lacksQuorumAlone: true } : {}),
    ...given,
    // The phone dates its confirmation back to the press of the button.
    silentAt: isSameOutage && known.at > given.at ? known.silentAt : given.at,
  };
}

/** The confirmations after a poll. A sign of life counts however late it is recorded, and nothing resumes an ended series. */
export function confirmationsAfter(
  situation: Omit<Situation, 'now'>,
  journals: () => readonly Operation[],
): State['fenceConfirmed'] {
  const after = Object.entries(situation.state.fenceConfirmed).map(
    ([place, known]): [string, Confirmation] => {
      const { silentAt, ...ended } = known;
      const target = parseNodeKey(place);
      const view = situation.observation.clusters[target.cluster];
      if (silentAt === undefined || view === undefined) return [place, known];
      if (view.at - known.at >= EXTENSION_MS) return [place, ended];
      const seen = findNode(situation, target, startedSince(known.at, journals()));
      // The cluster may list the node as online for some seconds after it was unplugged.
      if (seen === 'alive' && view.at > known.at + MEMBERSHIP_LAG_MS) return [place, ended];
      if (seen !== 'silent') return [place, known];
      if (view.at - silentAt > MAX_POLL_GAP_MS) return [place, ended];
      const alone = view.leftAlone?.other === target.node ? ({ lacksQuorumAlone: true } as const) : {};
      return [place, { ...known, ...alone, silentAt: Math.max(silentAt, view.at) }];
    },
  );
  return Object.fromEntries(after);
}

/** The guests whose copies may respond at their addresses. */
function startedSince(at: number, journals: readonly Operation[]): Set<string> {
  const started = journals.filter((op) => (op.endedAt ?? Infinity) >= at && hasRequestedStart(op));
  return new Set(started.map(({ container }) => container));
}

/** `unknown`: the poll has failed, or did not ask the node. */
function findNode(
  situation: Omit<Situation, 'now'>,
  target: Target,
  started: ReadonlySet<string>,
): 'alive' | 'silent' | 'unknown' {
  const view = situation.observation.clusters[target.cluster];
  if (view === undefined) return 'unknown';
  if (responseFrom(target, situation, started) !== null) return 'alive';
  if (poweredNodes(situation.state, view).includes(nodeKey(target))) return 'alive';
  return isListedAsSilent(view, target.node) ? 'silent' : 'unknown';
}

function isListedAsSilent({ via, standalone, nodes }: ClusterView, node: string): boolean {
  const listed = nodes.find(({ name }) => name === node);
  return via !== null && !standalone && listed?.online === false && listed.apiAnswers === false;
}

/** Whether the inventory accepts a confirmation for that node, and leaves its validity to ProxWarden. */
export function allowsExtension(inventory: Inventory, target: Target): boolean {
  const manual = fencesOf(inventory, target).find((fence) => fence.driver === 'manual');
  return manual !== undefined && manual.hasOwnValidity !== true;
}

/** The confirmation, if nothing but its age speaks against it, and the polls since allow this recovery to use it. */
export function extendedConfirmation(
  { inventory, state, now }: Omit<Situation, 'observation'>,
  { place, since, isConfirmed }: Recovery,
): Confirmation | null {
  const target = parseNodeKey(place);
  const confirmation = state.fenceConfirmed[place];
  if (!isConfirmed || confirmation?.silentAt === undefined || !allowsExtension(inventory, target))
    return null;
  const { at, silentAt } = confirmation;
  const isIntact = (confirmationStatus(place, fencesOf(inventory, target), state, at)?.leftMs ?? 0) > 0;
  const isWatched = now - silentAt <= MAX_POLL_GAP_MS && silentAt - now <= MAX_CLOCK_SKEW_MS;
  const stands = whyRequestIsVoid({ ...target, since }, state) === null;
  return isIntact && isWatched && stands && now - Math.min(at, since) < EXTENSION_MS ? confirmation : null;
}

/** Whether the extension may rest on this view. Without quorum it may not, so that it never lowers the votes. */
export function supportsExtension(view: ClusterView, node: string): boolean {
  return view.quorate && view.leftAlone === undefined && isListedAsSilent(view, node);
}

/**
 * Whether the nodes that are offline cannot have quorum, even all together. With half of the votes they can, through
 * `two_node` or `auto_tie_breaker`, unless a QDevice decides and is connected to the others.
 */
export function offlineNodesLackQuorum(
  nodes: readonly { readonly name: string; readonly online: boolean }[],
  { votes, qdevice }: VoteFacts,
): boolean {
  if (votes === null || nodes.some(({ name }) => votes[name] === undefined)) return false;
  const lead = nodes.reduce((sum, { name, online }) => sum + (votes[name] ?? 0) * (online ? 1 : -1), 0);
  if (qdevice === null) return lead > 0;
  return qdevice !== 'unread' && deviceVotes(qdevice.state) && lead >= 0;
}
