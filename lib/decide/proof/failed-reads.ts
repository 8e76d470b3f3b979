/** Distinguishes a refusal for lack of fresh reads, which is worth repeating, from a request that has become void. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation, ProbeResult } from '../../model/cluster/observation.ts';
import type { Decision } from '../../model/decision.ts';
import type { GateName } from '../../model/gate-rules.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import type { State } from '../../model/state/state.ts';
import { joinAdvice, type Advice } from '../../util/advice.ts';
import {
  isFromOtherGuest,
  otherResponderText,
  silenceResponder,
  stopOtherGuests,
} from '../nodes/address-conflicts.ts';
import { isForeign } from '../nodes/foreign-responses.ts';
import { showsSignOfLife } from '../nodes/unreachable-since.ts';
import { isFresh } from './evidence.ts';

/** An observation is evaluated at most this long after it has ended. */
const EVALUATED_WITHIN_MS = 1_000;

/** The gates that fail if a read is missing. */
const READ_GATES: ReadonlySet<GateName> = new Set([
  'quorum',
  'lineage',
  'ha',
  'clusters',
  'proof',
  'return',
  'backup',
  'target',
] as const);

/** Whether only gates that depend on reads have failed. One that a confirmation opens has all its reads. */
export function mayLackReads({ gates }: Decision): boolean {
  const failed = gates.filter(({ ok, confirms }) => !ok && confirms === undefined);
  return failed.length > 0 && failed.every(({ gate }) => READ_GATES.has(gate));
}

/** Whether an observation of these guests that ended at `now` is too old for a proof, or has missed a whole cluster. */
export function isStaleOrBlind(
  { clusters }: Observation,
  guests: readonly ProtectedGuest[],
  { containers }: Pick<State, 'containers'>,
  now: number,
): boolean {
  // The failed node's own cluster may be silent for good, if it is that node alone or has no target.
  const isNeeded = ({ cluster, standalone }: ClusterView): boolean =>
    guests.some(
      ({ name, nodes }) =>
        nodes.some((target) => target.cluster === cluster) &&
        !(standalone && containers[name]?.current?.cluster === cluster),
    );
  return Object.values(clusters).some(
    (view) =>
      !isFresh(view.at, now + EVALUATED_WITHIN_MS) || (isUnanswered(view.endpoints) && isNeeded(view)),
  );
}

/** Whether no endpoint has responded, and not because of a wrong token or certificate. */
export function isUnanswered(endpoints: ClusterView['endpoints']): boolean {
  return endpoints.every(({ failure }) => failure === 'network');
}

/** An operator's request to fail over from a node that has failed. */
export interface StandingRequest extends Target {
  /** When it was made, epoch ms. */
  readonly since: number;
}

/**
 * What has responded of a failed node or its originals, and so speaks against a confirmation; null: nothing. `started`:
 * guests whose copies may respond.
 */
export function responseFrom(
  target: Target,
  situation: Omit<Situation, 'now'>,
  started: ReadonlySet<string>,
): string | null {
  if (hasResponded(situation.observation, target)) return `${target.node} has responded`;
  const [name, answered] = guestResponse(target, situation, started) ?? [];
  if (answered === undefined) return null;
  return `${answered.otherGuests === undefined ? '' : 'the address of '}${name} on ${target.node} has responded (${answered.probe}); ${otherResponderText(answered)}`;
}

/** Whether the machine itself has responded. */
export function hasResponded({ clusters }: Observation, { cluster, node }: Target): boolean {
  const { nodes = [], endpoints = [] } = clusters[cluster] ?? {};
  return (
    nodes.some((seen) => seen.name === node && showsSignOfLife(seen)) ||
    endpoints.some((endpoint) => endpoint.ok && endpoint.node === node)
  );
}

function guestResponse(
  { cluster, node }: Target,
  { inventory, observation: { probes }, state: { containers } }: Omit<Situation, 'now'>,
  started: ReadonlySet<string>,
): readonly [guest: string, answered: ProbeResult] | null {
  for (const [name, results] of Object.entries(probes)) {
    const current = containers[name]?.current;
    const guest = inventory.guests[name];
    // A proxy in front of the guest responds without it.
    const answered = results.find(
      (p) =>
        p.answered && guest !== undefined && !isForeign(guest, containers[name], p) && !isFromOtherGuest(p),
    );
    if (answered !== undefined && current?.cluster === cluster && current.node === node && !started.has(name))
      return [name, answered];
  }
  return null;
}

/** What an operator must do first while only an address of a failed node's guest responds; null: that is not so. */
export function stepAgainstResponse(
  target: Target,
  situation: Omit<Situation, 'now'>,
  started: ReadonlySet<string>,
): Advice | null {
  const { observation } = situation;
  const [, answered] = guestResponse(target, situation, started) ?? [];
  if (answered === undefined || hasResponded(observation, target)) return null;
  const stops = stopOtherGuests(Object.values(observation.probes).flat(), observation);
  return stops.length === 0 ? silenceResponder(answered) : joinAdvice(stops, ', ');
}

/** What other commands and runs have recorded that voids the request; null: it stands. */
export function whyRequestIsVoid({ cluster, node, since }: StandingRequest, state: State): string | null {
  const place = nodeKey({ cluster, node });
  if ((state.lastSeenOnline[place] ?? 0) > since + MEMBERSHIP_LAG_MS) return `${node} has responded`;
  if ((state.poweredOnAt?.[place] ?? 0) >= since) return `${node} was powered on`;
  return state.paused !== null && state.paused.since >= since
    ? `${state.paused.by} has paused ProxWarden`
    : null;
}
