/** Lists what currently requires operator action: the cause and the next step. Pure. */

import { currentSlowness } from '../../../decide/health/slow.ts';
import { isEndedByReturn } from '../../../decide/nodes/recheck-after-return.ts';
import { expectedArrivals } from '../../../decide/times/forecast.ts';
import { nodeOfHost, parseNodeKey } from '../../../model/cluster/node-key.ts';
import { conditionOf, kindOf } from '../../../model/conditions.ts';
import { INTERNAL } from '../../../model/internal.ts';
import type { NotifyTarget } from '../../../model/inventory/notify.ts';
import type { Claim, Item } from '../../../model/items.ts';
import type { Need } from '../../../model/state/need.ts';
import type { State } from '../../../model/state/state.ts';
import { isAction } from '../../../model/steps/actions.ts';
import { isHarmful } from '../../../model/steps/remedy.ts';
import { joinAdvice, stepsOf, textOf, type Advice } from '../../../util/advice.ts';
import { oneLine } from '../../../util/text.ts';
import {
  groupDetails,
  groupHeadline,
  groupMessages,
  type GuestMessage,
  nextSteps,
  reasonsOf,
} from '../../progress/group-messages.ts';
import { failedRunKey } from '../conditions/failed-run-alert.ts';
import { errorStateReason } from '../conditions/guest-alerts.ts';
import { claimsOf, itemsOf } from '../facts/items.ts';
import { worded, type Notice } from '../facts/notices.ts';
import { isAfter, type Progress } from '../facts/progress.ts';
import { isHealthy, type Incidents } from '../incidents/incident.ts';
import { buriedSteps, repeatsSteps } from '../incidents/news.ts';
import type { OpenAlert } from './compose.ts';
import { withOutlook } from './outlook.ts';

/** `since`: epoch ms. */
export type RequiredAction = GuestMessage & {
  readonly since: number;
  readonly [INTERNAL]?: readonly Claim[];
};

/**
 * Current errors, and the other alerts of the last run. `busy`: guests with a running operation; `only`: the selected
 * guests.
 */
export function requiredActions(
  { containers, needs, lastRunAt, ahead, returned, ownNode, failedRuns, runners, silent }: State,
  busy: ReadonlySet<string>,
  only?: ReadonlySet<string>,
): RequiredAction[] {
  const errors = Object.entries(containers).flatMap(([container, { error }]): RequiredAction[] =>
    error === null || isAboutFailedNode(needs[`container ${container}`])
      ? []
      : [
          {
            since: error.at,
            container,
            title: `${container} requires action`,
            ...errorStateReason(container, containers[container]),
            [INTERNAL]: claimsOf({ key: `container ${container}` }, 'present'),
          },
        ],
  );
  const known = new Set(errors.map(({ container }) => container));
  // An alert is kept until its guest has been healthy for several runs, so that a flapping service is reported once.
  for (const [name, { down, verdict }] of Object.entries(containers))
    if (down && verdict?.kind === 'healthy') known.add(name);
  // Alerts are as old as the last run. A failover since then has ended those about its guest, and changed the cluster.
  const moved = Object.keys(containers).filter((name) =>
    isAfter(containers[name]?.lastFailoverAt, lastRunAt),
  );
  const hasEnded = (key: string, container: string | null, guests: readonly string[] = []): boolean => {
    if (container !== null) return moved.includes(container);
    // An isolated node does not see the polls of the others.
    if (kindOf(key) === 'service') return ownNode !== undefined;
    // The advice for a lack of space assumes the guest as the daily check saw it.
    const hasChanged = (name: string): boolean =>
      containers[name]?.down === true ||
      busy.has(name) ||
      (ahead != null && isAfter(containers[name]?.lastFailoverAt, ahead.at));
    if (key === 'ahead target' && guests.length > 0 && guests.every(hasChanged)) return true;
    // `doctor` has seen the repair.
    if (kindOf(key) === 'ahead' && ahead?.found.every((found) => `ahead ${found.key}` !== key) === true)
      return true;
    return isEndedByReturn(key, { ahead, returned, silent }) || (key === 'sight' && moved.length > 0);
  };
  const others = Object.entries(needs).flatMap(
    ([key, { since, container, title, text, next, dormant, isUnknown, parts, about }]): RequiredAction[] =>
      conditionOf(key)?.inStatus === 'top' &&
      dormant !== true &&
      !hasEnded(key, container, about?.guests) &&
      !known.has(container) &&
      !isAcknowledged(containers, container, next)
        ? [
            {
              since,
              container,
              title,
              text,
              ...(next === undefined ? {} : { next }),

              [INTERNAL]: claimsOf({ key, parts, about }, isUnknown === true ? 'unknown' : 'present'),
            },
          ]
        : [],
  );
  return [...failedRunActions({ failedRuns, runners, silent }), ...errors, ...others].filter(
    ({ container }) => container === null || (!busy.has(container) && (only?.has(container) ?? true)),
  );
}

/** The alert about a failed node comes before the error state of its guest. */
function isAboutFailedNode(need: Need | undefined): boolean {
  return (
    need?.dormant !== true && (need?.about?.kind === 'node-down' || need?.about?.kind === 'node-shut-down')
  );
}

/** Makes the way back the step of a guest's required action. Without runs, the guest may have none yet. */
export function withWaysBack(
  needs: readonly RequiredAction[],
  { containers, needs: alerts }: State,
  ways: Iterable<readonly [guest: string, advice: Advice]>,
  { only, now }: { readonly only: ReadonlySet<string> | undefined; readonly now: number },
): RequiredAction[] {
  const selected = [...ways].filter(([name]) => only?.has(name) ?? true);
  const own = selected.map(([container, next]): RequiredAction => {
    const { current, verdict, error } = containers[container] ?? {};
    const need = needs.find((each) => each.container === container);
    // The text of an error state may end with the step of the failed operation, which the way back replaces too.
    const failure = isAboutFailedNode(alerts[`container ${container}`]) ? undefined : error?.reason;
    return {
      since: current?.since ?? now,
      container,
      title: `${container} requires action`,
      ...need,
      text: failure ?? need?.text ?? verdict?.reason ?? '',
      next,
    };
  });
  return [...own, ...needs.filter(({ container }) => !own.some((each) => each.container === container))];
}

/** The notices of a message, and the earlier alerts that it must not bury. */
export function withOpenSteps(
  notices: readonly Notice[],
  incidents: Incidents,
  target: NotifyTarget,
  progress: Progress,
): { readonly notices: readonly Notice[]; readonly open: readonly OpenAlert[] } {
  const { state, running } = progress;
  const moving = [...running.map(({ container }) => container), ...expectedArrivals(running, state).keys()];
  const down = Object.keys(incidents).filter((guest) => repeatsSteps(target) && !isHealthy(state, guest));
  const repeated = buriedSteps(notices, incidents, target, progress).map((each) =>
    withOutlook(each, progress),
  );
  return {
    notices: [...notices, ...repeated].map(withFailoverStep),
    open: openAlerts(state, new Set([...moving, ...down])),
  };
}

/** The failover from a node also confirms that it is off, so a message needs no second command for that. */
function withFailoverStep(notice: Notice, _: number, all: readonly Notice[]): Notice {
  const failover = all.find(({ next }) =>
    stepsOf(next).some(({ harm, subject }) => harm === 'fail-over' && subject === notice.action?.place),
  );
  return notice.about?.kind === 'awaits-confirmation' && failover !== undefined
    ? { ...notice, next: failover.next }
    : notice;
}

/** The sent alerts that are known to still require action. `busy`: the guests that an operation or an incident covers. */
function openAlerts(state: State, busy: ReadonlySet<string>): OpenAlert[] {
  const hasChanged = (name: string): boolean =>
    busy.has(name) ||
    (state.ahead != null && isAfter(state.containers[name]?.lastFailoverAt, state.ahead.at));
  const actions = requiredActions(state, busy);
  const sent = Object.entries(state.needs).flatMap(([key, need]) => {
    const { toldAt, dormant, isUnknown, container, about, title, next, parts = [] } = need;
    const { kind, inStatus } = conditionOf(key) ?? {};
    const isListed =
      inStatus === 'top'
        ? actions.some(
            (action) => action.container === container && (container !== null || action.title === title),
          )
        : next !== undefined && !hasBeenLifted(state, key);
    const isOutdated =
      // The daily check has seen these guests before their recovery.
      (kind === 'ahead' && (isUnknown === true || about?.guests?.every(hasChanged) === true)) ||
      // Powering a node on would cancel its failovers.
      (kind === 'off' && busy.size > 0) ||
      // The guests of a stand-alone node have their own alerts.
      (about?.kind === 'unreachable' && next === undefined) ||
      (kind === 'sight' && [...(about?.guests ?? []), ...parts].some((name) => busy.has(name)));
    if (toldAt === null || dormant === true || !isListed || isOutdated) return [];
    // A harmful step or a choice is safe only beside its reasons.
    const isHarmless = !isHarmful(next) && about?.kind !== 'two-versions';
    return { ...need, ...(about && worded(container, about)), next: isHarmless ? next : undefined };
  });
  return groupMessages(sent).map((group) => ({ title: groupHeadline(group), next: nextSteps(group.all)[0] }));
}

/** The alert of a pause or a maintenance stays until the next run. */
function hasBeenLifted({ paused, maintenance, containers, lastRunAt }: State, key: string): boolean {
  const { kind, name = '' } = conditionOf(key) ?? {};
  // This alert outlasts its cause, so that it is not sent again each night.
  if (kind === 'slow')
    return lastRunAt === null || currentSlowness(containers[name], lastRunAt) === undefined;
  return kind === 'paused' ? paused === null : kind === 'maintenance' && !Object.hasOwn(maintenance, name);
}

/** The hosts whose runs cannot finish, unless ProxWarden has been removed from them since, or they are offline. */
export function failedRunActions({
  failedRuns = {},
  runners,
  silent,
}: Pick<State, 'failedRuns' | 'runners' | 'silent'>): RequiredAction[] {
  const offline = Object.keys(silent).map((place) => parseNodeKey(place).node);
  return Object.entries(failedRuns)
    .filter(([host]) => Object.hasOwn(runners, host) && !offline.includes(nodeOfHost(host)))
    .map(([host, { since, container, title, text, next }]) => ({
      since,
      container,
      title,
      text,
      next,
      [INTERNAL]: claimsOf({ key: failedRunKey(host) }, 'present'),
    }));
}

/** Whether an operator has run the suggested `ack` since the last run. */
function isAcknowledged(
  guests: State['containers'],
  guest: string | null,
  next: Advice | undefined,
): boolean {
  return (
    guest !== null &&
    guests[guest]?.error === null &&
    stepsOf(next).some((step) => isAction(step, 'ack') && step.harm === 'none')
  );
}

export function requiredActionItems(waiting: readonly RequiredAction[]): Item[] {
  return waiting.flatMap((action) => itemsOf(action[INTERNAL] ?? [], action.next));
}

/** One line per group: `HEADLINE: REASONS → NEXT STEP`. */
export function requiredActionTexts(waiting: readonly RequiredAction[]): string[] {
  return groupMessages(waiting).map((group) =>
    oneLine(
      `${groupHeadline(group)}: ${textOf(joinAdvice([reasonsOf(group).join('; '), ...nextSteps(group.all)], ' → '))}`,
    ),
  );
}

/** The lines, with equal texts joined. */
export function requiredActionLines(waiting: readonly RequiredAction[]): string[] {
  return groupMessages(waiting).flatMap((group) => [
    `${groupHeadline(group)}:`,
    ...groupDetails(group).map((line) => `  ${oneLine(line)}`),
  ]);
}
