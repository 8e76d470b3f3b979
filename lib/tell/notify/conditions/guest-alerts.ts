/** The one alert of a guest that requires action: what keeps it down or unprotected, and the next step. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { guestsInErrorState } from '../../../act/exit-code.ts';
import type { ReconcileFinding } from '../../../act/original/finding.ts';
import { maintenanceGate } from '../../../decide/brakes/suspensions.ts';
import { assess } from '../../../decide/decide.ts';
import { blockingGate, gateCause, stoppingGate } from '../../../decide/gate.ts';
import { failuresWithoutNode } from '../../../decide/gates/retry.ts';
import { waysBack } from '../../../decide/guest/way-back.ts';
import { FALLBACK_PART } from '../../../decide/health/dead-disk.ts';
import { knownOffline } from '../../../decide/health/verdict.ts';
import { waitsForPeer } from '../../../decide/mutual/instances.ts';
import { isAwaitingPeer } from '../../../decide/mutual/silent-peer.ts';
import { decideByHand, nodesDown } from '../../../decide/requests/node-down.ts';
import type { Kind } from '../../../model/about.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import type { Decision } from '../../../model/decision.ts';
import { INTERNAL } from '../../../model/internal.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { Operation } from '../../../model/operation.ts';
import { countDoneSteps } from '../../../model/phase.ts';
import type { Situation } from '../../../model/situation.ts';
import type { GuestState, State } from '../../../model/state/state.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { advice, textOf, withNext } from '../../../util/advice.ts';
import { addTo } from '../../../util/lists.ts';
import { stepOf } from '../facts/items.ts';
import { worded, type Alert } from '../facts/notices.ts';
import {
  failedNodeOf,
  nodeDownAlert,
  oldBackupButton,
  silentPeerAlert,
  withFailedNode,
} from './node-down.ts';
import { ALERT_DELAY_MS } from './visibility-alerts.ts';

/** How long a guest's move may wait for another backup before an alert is sent. */
const BUSY_ALERT_DELAY_MS = 300_000;
/** How long advice for several guests waits for their restarts. Their outage has been reported by then. */
const RESTARTS_ALERT_DELAY_MS = 600_000;

/** These come before any other obstacle. */
const CHOICES = new Set<Kind | undefined>(['runs-twice', 'two-versions']);

/** Why a guest is not protected, and the operator's next step. */
type AlertReason = Pick<
  Alert,
  'text' | 'next' | 'delayMs' | 'action' | 'parts' | 'isHarmless' | 'title' | 'about'
> & {
  /** What identifies its step beside the commands: the failed gate, and the nodes that lack something. */
  readonly cause?: string | undefined;
  readonly nodes?: readonly string[] | undefined;
};

type Reasons = Map<string, AlertReason[]>;

export function guestAlerts(
  result: RunResult,
  inventory: Inventory,
  running: readonly Operation[],
  now: number,
): Alert[] {
  const { state, observation, findings } = result;
  const situation = { inventory, observation, state, now };
  const reasons = obstacles(result, situation, running);
  const stuck = new Set(reasons.keys());
  // The error state outlasts its outage, and one failed check is no new one.
  for (const name of guestsInErrorState(state, result.decisions))
    if (state.containers[name]?.down !== true) stuck.delete(name);
  // An operator's command may be at work despite the error state.
  for (const { container, deferred, action } of running)
    if (deferred === undefined && action !== null) stuck.delete(container);
  for (const finding of findings.filter(({ isDuplicate, later }) => isDuplicate !== true && later !== true)) {
    const [own, others] = [findingReason(finding, state), reasons.get(finding.container) ?? []];
    const isFirst = finding.runsTwice === true || finding.isChoice === true;
    reasons.set(finding.container, isFirst ? [own, ...others] : [...others, own]);
  }
  const ways = waysBack(
    reasons.size === 0 ? [] : assess(inventory, observation, state),
    situation,
    new Set(running.map(({ container }) => container)),
  );
  for (const [name, next] of ways) {
    const [first, ...more] = reasons.get(name) ?? [];
    if (first === undefined) continue;
    reasons.set(name, [{ ...first, next }, ...more]);
    stuck.add(name);
  }
  return [...reasons].map(([container, all]) => alertOf(result, container, all, stuck.has(container)));
}

function aboutUnprotected({ containers }: State, guest: string): Pick<Alert, 'about'> {
  return containers[guest]?.down === true ? {} : { about: { kind: 'unprotected' } };
}

/** What keeps each guest from being recovered. */
function obstacles(
  { state, decisions, outcomes }: RunResult,
  situation: Situation,
  running: readonly Operation[],
): Reasons {
  const ofNode = nodeDownReasons(situation, decisions);
  // The step of an earlier failure is outdated while the other instance of a mutual pair recovers the guest.
  const own = decisions.filter((each) => each.verdict.kind !== 'unhealthy' || !waitsForPeer(each));
  const off = new Set(guestsInErrorState(state, own));
  const reasons: Reasons = new Map();
  for (const name of off)
    // The owner's failover ends the error state if it succeeds.
    if (ofNode.has(name) || !running.some(({ container, kind }) => container === name && kind === 'failover'))
      addTo(reasons, name, {
        ...(ofNode.get(name) ?? withLackOfSpace(situation, name)),
        ...(ofNode.has(name) ? {} : aboutUnprotected(state, name)),
      });
  for (const decision of decisions)
    if (decision.kind === 'blocked' && !off.has(decision.container))
      addTo(
        reasons,
        decision.container,
        ofNode.get(decision.container) ??
          withFailedNode(situation, decision, {
            ...whyBlocked(decision),
            ...ifUnproven(decision, state),
            ...ifSickNode(decision, decisions, running),
          }),
      );
    else if (decision.gates.some(({ gate, ok }) => gate === 'busy' && !ok))
      addTo(reasons, decision.container, { ...whyBlocked(decision), delayMs: BUSY_ALERT_DELAY_MS });
  // Delayed, because later runs retry and may succeed.
  for (const { container, outcome } of outcomes)
    if (outcome.status === 'cancelled' && outcome.next !== undefined && !off.has(container))
      addTo(reasons, container, {
        text: outcome.text,
        next: outcome.next,

        delayMs: ALERT_DELAY_MS,
      });
  // Raised with the notice of the failure, so that the next poll sends no second message.
  for (const { container, outcome } of outcomes) {
    const next = state.containers[container]?.undone?.repeats?.next;
    if (outcome.status === 'failed' && next !== undefined)
      addTo(reasons, container, { text: outcome.text, next });
  }
  for (const decision of decisions.filter(({ container }) => !reasons.has(container))) {
    const { container, current } = decision;
    const record = state.containers[container];
    const isOffline = current !== null && knownOffline(situation.observation, current.cluster, current.node);
    const isHeld = maintenanceGate({ ...situation, container, current }) !== null;
    const failures =
      record?.down === true && isOffline && !isHeld ? failuresWithoutNode(container, record) : null;
    if (failures !== null) addTo(reasons, container, withFailedNode(situation, decision, failures));
  }
  for (const { id, container, deferred, steps } of running)
    if (deferred?.done === countDoneSteps({ steps }))
      addTo(reasons, container, {
        text: deferred.text,
        next: deferred.next,

        parts: [id],
      });
  return reasons;
}

function findingReason(finding: ReconcileFinding, state: State): AlertReason {
  const { container, text, next, isHarmless, part, blocksFailover, runsTwice, isChoice } = finding;
  return {
    text,
    next,
    ...(blocksFailover === true ? aboutUnprotected(state, container) : {}),
    ...(runsTwice === true ? worded(container, { kind: 'runs-twice' } as const) : {}),
    ...(isChoice === true ? worded(container, { kind: 'two-versions' } as const) : {}),
    isHarmless,
    parts: part === undefined ? [] : [part],
  };
}

/** Joins a guest's reasons, of which the first words the title. `isStuck`: one of them prevents its recovery. */
function alertOf(
  { state, decisions }: RunResult,
  container: string,
  all: readonly AlertReason[],
  isStuck: boolean,
): Alert {
  const key = `container ${container}` as const;
  const { down = false, verdict, lastHealthyAt } = state.containers[container] ?? {};
  const { next, cause = '', nodes = [] } = all.find((why) => why.next !== undefined) ?? {};
  const isFailing = decisions.every(
    (each) => each.container !== container || each.verdict.kind !== 'healthy',
  );
  const { cause: _cause, nodes: _nodes, ...first } = all[0] ?? {};
  const isHarmless = !isStuck && all.every((why) => why.isHarmless === true);
  const isChoice = CHOICES.has(all[0]?.about?.kind);
  const isAboutOutage = isFailing && (isStuck || isChoice);
  // A leftover is news once the outage has ended.
  const parts = all
    .filter((why) => !isAboutOutage || why.isHarmless !== true)
    .flatMap(({ action, parts: own = [] }) => (action === undefined ? own : [action.place, ...own]));
  const failedNode = all[0]?.action?.place ?? failedNodeOf(all[0]?.about);
  const step = {
    ...stepOf(next, cause, { subjects: [...nodes, ...parts], failedNode }),
    ...(isChoice || parts.includes(FALLBACK_PART) ? { risksData: true } : {}),
  };

  // Only one step is the alert's. Each other reason keeps its own in the details.
  const withOwnStep = (why: AlertReason): string =>
    textOf(next ?? '').includes(textOf(why.next ?? '')) ? why.text : withNext(why);
  return {
    key,
    container,
    title: `${container} requires action`,
    // `down` lasts for some polls after a recovery.
    about: down && verdict?.kind !== 'healthy' && !isHarmless ? { kind: 'down' } : {},
    ...first,
    ...(isAboutOutage ? { step } : {}),
    parts,
    beganAt: down ? (lastHealthyAt ?? undefined) : undefined,
    ...(verdict?.kind === 'healthy' && !guestsInErrorState(state, decisions).includes(container)
      ? { isAboutCopies: true }
      : {}),
    isHarmless,
    text: [...new Set(all.map(withOwnStep))].join('; '),
    next,
    delayMs: Math.min(...all.map(({ delayMs = 0 }) => delayMs)),
  };
}

/** For each guest of a failed node: the node's alert, or what would still block a manual failover. */
function nodeDownReasons(situation: Situation, decisions: readonly Decision[]): Map<string, AlertReason> {
  return new Map(
    nodesDown(situation, decisions).flatMap((down) =>
      down.requested.map((decision): [string, AlertReason] => [
        decision.container,
        decision.action === null
          ? {
              ...withFailedNode(situation, decision, whyBlocked(decision)),
              ...oldBackupButton(down, decision),
            }
          : nodeDownAlert(situation, down, decision.container, decision.action),
      ]),
    ),
  );
}

/** After an `ack`, a lack of space would show only when a restart has failed. The owner's failover needs no `ack`. */
function withLackOfSpace(situation: Situation, guest: string): AlertReason {
  const record = situation.state.containers[guest];
  const error = errorStateReason(guest, record);
  // After a failed move, its own copy may take the space, and another move would fail alike.
  if (record?.down !== true || record.verdict?.kind !== 'unhealthy' || record.error?.next !== undefined)
    return error;
  const [move] = decideByHand(situation, [guest]);
  if (move?.action !== null || gateCause(blockingGate(move.gates), 'lacks-space') === undefined) return error;
  const lack = whyBlocked(move);
  return { ...lack, text: `${error.text}; ${lack.text}` };
}

/** The alert for a guest in the error state, which lasts until `ack`. */
export function errorStateReason(
  guest: string,
  record: GuestState | undefined,
): Pick<Alert, 'text' | 'next'> {
  const { reason: text = '', next } = record?.error ?? {};
  const ack = proxwarden('ack', guest);
  // The step of the failed operation is more exact, and its failover skips the restart that follows an `ack`.
  if (next !== undefined && record?.down === true && record.verdict?.kind !== 'healthy')
    return {
      text,
      next: advice`${next}. Once the cause is fixed, ${ack} resumes the automatic recovery`,
    };
  return {
    text: withNext({ text, next }),
    next: advice`find the cause with ${proxwarden('history', guest)}, fix it, then run ${ack}`,
  };
}

/** Why a decision is blocked, without gate names and proof levels, which only `decide --explain` shows. */
function whyBlocked(decision: Decision): AlertReason {
  const { why, gates, verdict } = decision;
  const stuck = stoppingGate(decision);
  const advising = blockingGate(gates.filter(({ flip }) => flip !== null));
  const sickNode = advising?.[INTERNAL]?.sickNode;
  // "Automatic failover is off" does not describe the failure, so name the offline node too.
  const offline = stuck?.gate === 'auto' ? verdict[INTERNAL]?.offlineNode : undefined;
  const event = offline === undefined ? '' : `node ${offline} is offline, and `;
  return {
    text: `${event}${stuck === undefined ? why : stuck.evidence}`,
    next: advising?.flip ?? undefined,
    cause: `${advising?.gate} ${decision.current?.node}`,
    nodes: sickNode === undefined ? gateCause(advising, 'lacks-space')?.nodes : [sickNode],
    // The restore of the last backup waits until an alert with this part has been sent.
    ...(gateCause(stuck, 'awaits-fallback') === undefined ? {} : { parts: [FALLBACK_PART] }),
    ...(gateCause(stuck, 'filtered')?.awaitsOthers === true ? { delayMs: RESTARTS_ALERT_DELAY_MS } : {}),
    ...(isAwaitingPeer(decision) ? silentPeerAlert(decision) : {}),
  };
}

/** A guest that fails only a check that has never passed or is denied access may well be up. */
function ifUnproven(decision: Decision, { containers }: RunResult['state']): Partial<AlertReason> {
  const { container, verdict } = decision;
  const { unproven, denied } = containers[container]?.streak ?? {};
  if (unproven !== true || stoppingGate(decision)?.gate !== 'answers') return {};
  const kind = denied === true ? 'denied' : 'unproven';
  return { ...worded(container, { kind } as const), text: verdict.reason };
}

/** The guests of a sick node share their title and command. They wait for its last move, and so form one message. */
function ifSickNode(
  decision: Decision,
  all: readonly Decision[],
  running: readonly Operation[],
): Partial<AlertReason> {
  const name = stoppingGate(decision)?.[INTERNAL]?.sickNode;
  if (name === undefined) return {};
  const isMoving = [...all, ...running].some(
    ({ action }) => action !== null && nodeKey(action.from) === name,
  );
  return {
    ...worded(decision.container, { kind: 'sick-node', name } as const),
    delayMs: isMoving ? BUSY_ALERT_DELAY_MS : 0,
  };
}
