/** Adds to a notice what ProxWarden is doing about an outage, and which guests are still on their way. Pure. */

import { decisionEntry, isQueued, stoppingGate } from '../../../decide/gate.ts';
import { startElsewhereAdvice } from '../../../decide/requests/batch-request.ts';
import { expectedArrivals } from '../../../decide/times/forecast.ts';
import { withFacts, type AnyFacts, type Kind } from '../../../model/about.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import type { Decision, Gate } from '../../../model/decision.ts';
import { INTERNAL } from '../../../model/internal.ts';
import { mayOnlyRestart } from '../../../model/inventory/consent.ts';
import { hasRequestedStart } from '../../../model/phase.ts';
import { storedDecision } from '../../../model/state/told.ts';
import { advice, joinAdvice } from '../../../util/advice.ts';
import { getOwn } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { needKeyOf, worded, type Notice } from '../facts/notices.ts';
import { isAfter, latest, type Progress } from '../facts/progress.ts';
import { guestsOf, isCoveredBy } from '../incidents/incident.ts';

const ARRIVED: ReadonlySet<string> = new Set<Kind>(['up-again', 'unverified', 'moved', 'failed-back']);

export function withOutlook(notice: Notice, progress: Progress): Notice {
  const rules = [
    withoutRefusedFailback,
    withRecovery,
    withSkippedGuests,
    withFailingGuests,
    withStalledFailovers,
    withLaterFailures,
  ];
  return rules.reduce((each, rule) => rule(each, progress), notice);
}

/** A guest whose failover waits for a cluster that is out of sight is known to be down, which the title must say. */
function withStalledFailovers(notice: Notice, { running }: Progress): Notice {
  const { about, title, text } = notice;
  if (about?.kind !== 'sight' || about.state !== undefined) return notice;
  const guests = running.flatMap((op) =>
    op.kind === 'failover' && op.action?.sourceAlive === false && !hasRequestedStart(op) ? op.container : [],
  );
  return guests.length === 0
    ? notice
    : { ...notice, ...worded(null, { kind: 'still-down', guests }), text: `${title}; ${text}` };
}

/** An alert about a cluster is repeated for a guest that was healthy after it began, and then names that guest. */
function withLaterFailures(notice: Notice, { state: { needs, containers } }: Progress): Notice {
  const { about, title, text } = notice;
  const since = needs['sight']?.since;
  if (
    needKeyOf(notice) !== 'sight' ||
    since === undefined ||
    about?.guests !== undefined ||
    about?.since !== undefined
  )
    return notice;
  const guests = guestsOf(notice).filter((name) =>
    isAfter(getOwn(containers, name)?.lastHealthyAt, since + MINUTE_MS),
  );
  return guests.length === 0
    ? notice
    : { ...notice, ...worded(null, { kind: 'maybe-down', guests }), text: `${title}; ${text}` };
}

/** The end of a pause or a maintenance must not read as an all-clear. */
function withFailingGuests(notice: Notice, { state }: Progress): Notice {
  if (notice.topic !== 'brake' || notice.about?.state !== 'ended') return notice;
  const names = Object.entries(state.containers).flatMap(([name, { verdict }]) =>
    verdict?.kind === 'unhealthy' && isCoveredBy(notice, name, state) ? name : [],
  );
  if (names.length === 0) return notice;
  const are = names.length === 1 ? 'is' : 'are';
  return {
    ...notice,
    text: `${notice.text}; ${listed(names)} ${are} still down, so ProxWarden acts again or alerts you`,
  };
}

/** The news of a node's return advises a failback, which is refused for a guest that has failed since its move. */
function withoutRefusedFailback(notice: Notice, { state, running }: Progress): Notice {
  const { about, container } = notice;
  if (about?.kind !== 'node-back' || about.copy === undefined || container === null) return notice;
  const isFailing = getOwn(state.containers, container)?.verdict?.kind === 'unhealthy';
  if (!isFailing || expectedArrivals(running, state).has(container)) return notice;
  return { ...notice, next: undefined, about: { ...about, failbackMs: undefined } };
}

/** The news of a recovery names the guests that stay on the failed node, because they were stopped before. */
function withSkippedGuests(notice: Notice, { state: { containers, silent }, guests }: Progress): Notice {
  const { kind = '', name: node } = notice.about ?? {};
  if (!ARRIVED.has(kind) || node === undefined) return notice;
  const names = Object.entries(containers).flatMap(([name, { current, stoppedByHand }]) =>
    stoppedByHand !== null &&
    guests?.[name]?.mode === 'protect' &&
    current?.node === node &&
    nodeKey(current) in silent
      ? name
      : [],
  );
  if (names.length === 0) return notice;
  const were = names.length === 1 ? 'was' : 'were';
  const step = advice`the failover has skipped ${listed(names)}, which ${were} stopped before ${node} failed; ${startElsewhereAdvice(...names)}`;
  return { ...notice, next: joinAdvice([notice.next ?? [], step].flat(), '; ') };
}

function withRecovery(notice: Notice, progress: Progress): Notice {
  const { state, running, decisions } = progress;
  const { about, container, topic } = notice;
  if (about === undefined) return notice;
  const adding = (facts: AnyFacts): Notice => ({ ...notice, about: withFacts(about, facts) });
  const arrivals = expectedArrivals(running, state);
  // A late report may find its guest on the way back.
  const pending = [...arrivals].filter(([name]) => name !== container);
  if (ARRIVED.has(about.kind) && pending.length > 0)
    return adding({
      pending: pending.map(([name]) => name),
      dueAt: Math.max(...pending.map(([, at]) => at)),
    });
  if (container !== null && (about.kind === 'node-down' || about.kind === 'node-shut-down'))
    return adding({ others: failingGuests(state, about.name).filter((name) => !arrivals.has(name)) });
  if (topic !== 'down' && about.kind !== 'failover-started') return notice;
  // The announcement of a long recovery names all of its guests.
  if (container === null)
    return about.guests?.some((name) => arrivals.has(name)) === true ? notice : adding({ state: 'past' });
  const decision = topic === 'down' ? decisions?.get(container) : undefined;
  const name = decision?.verdict[INTERNAL]?.offlineNode;
  // The title then names the node, and the failed checks add nothing.
  const ofNode = name === undefined ? {} : { name, omitted: [notice.text] };
  const op = running.find((each) => each.container === container);
  if (op?.kind === 'failover' || arrivals.has(container))
    return adding({ ...ofNode, recovery: 'failover', dueAt: arrivals.get(container) });
  if (op?.kind === 'restart' || op?.kind === 'start') return adding({ recovery: 'restart' });
  if (isCountedAnew(container, progress)) return adding({ recovery: 'tried' });
  if (decision === undefined || !isStored(decision, state)) return notice;
  const stop = stoppingGate(decision);
  if (decision.kind === 'blocked') return withObstacle(notice, stop, state);
  if (decision.kind !== 'wait') return notice;
  if (isQueued(decision)) return adding({ ...ofNode, recovery: 'failover' });
  // Only a guest that ProxWarden may recover passes the gate `auto`.
  if (stop === undefined || !decision.gates.some(({ gate, ok }) => gate === 'auto' && ok)) return notice;
  const ends = decision.gates.flatMap((gate) => (gate.ok ? [] : [gate[INTERNAL]?.dueAt]));
  return ends.includes(undefined)
    ? { ...adding({ ...ofNode, recovery: 'wait' }), text: `${stop.evidence}; ${notice.text}` }
    : adding({ ...ofNode, recovery: 'wait', dueAt: latest(...ends) });
}

/** An alarm that has waited for a restart may find the failures being counted anew. */
function isCountedAnew(guest: string, { state, guests = {} }: Progress): boolean {
  const failover = getOwn(guests, guest)?.failover;
  return (
    failover !== undefined &&
    mayOnlyRestart(failover) &&
    getOwn(state.containers, guest)?.restartedAt != null &&
    storedDecision(state.told, guest)?.kind !== 'blocked'
  );
}

/** With rare runs, an alarm does not wait for the condition that has its step. */
function withObstacle(notice: Notice, gate: Gate | undefined, { needs }: Progress['state']): Notice {
  const need = getOwn(needs, `container ${notice.container}`);
  if (gate === undefined || notice.next !== undefined || (need !== undefined && need.dormant !== true))
    return notice;
  return { ...notice, next: gate.flip ?? undefined, text: `${notice.text}; ${gate.evidence}` };
}

/** After a shutdown, a node's guests have grace periods that end at different times. */
function failingGuests({ containers }: Progress['state'], place: string | undefined): string[] {
  return Object.entries(containers).flatMap(([name, { current, verdict, stoppedByHand }]) =>
    current !== null && nodeKey(current) === place && verdict?.kind !== 'healthy' && stoppedByHand === null
      ? name
      : [],
  );
}

/** The stored decision may be a later one, of another host. */
function isStored(decision: Decision, { told }: Progress['state']): boolean {
  const [key, signature] = decisionEntry(decision);
  return told[key] === signature;
}
