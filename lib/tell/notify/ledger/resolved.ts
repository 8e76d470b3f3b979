/** Decides what is true once an alert has ended. It goes by the alert's key, which is the same in all versions. Pure. */

import { isAboutMissingNode } from '../../../decide/nodes/recheck-after-return.ts';
import { withFacts, type About } from '../../../model/about.ts';
import { conditionOf, kindOf, type Condition, type ConditionKind } from '../../../model/conditions.ts';
import { sentOf, type Need } from '../../../model/state/need.ts';
import type { State } from '../../../model/state/state.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { onNode, shellStep, toRun } from '../../../model/steps/steps.ts';
import { listed } from '../../../util/text.ts';
import { riskOf } from '../facts/catalogue.ts';
import {
  failbackAdvice,
  needKeyOf,
  worded,
  type Alert,
  type AlertContent,
  type Notice,
} from '../facts/notices.ts';

export interface Present {
  /** The healthy guests, and the online nodes as `cluster/node`. */
  readonly up: ReadonlySet<string>;
  /** The guests that are not healthy, although nobody has stopped them. */
  readonly down: readonly string[];
  /** When each guest that has ever moved was last failed over or back. */
  readonly movedAt: ReadonlyMap<string, number>;
  /** A node has just returned from a failover, which was reported. */
  readonly hasNodeReturned?: boolean;
  /** The node that has just returned, as `cluster/node`. */
  readonly returnedNode?: string | undefined;
  /** Whether a guest whose home is `cluster/node` is on another node. */
  readonly hasGuestsAway?: (place: string) => boolean;
  readonly offlineNodes?: readonly string[];
  /** The online nodes whose API does not respond, although they have not just booted. */
  readonly silentNodes?: readonly string[];
  /** The nodes on which ProxWarden is installed. */
  readonly hosts?: readonly string[];
  /** The other instance of a mutual pair may have warnings that this one does not know. */
  readonly hasPeer?: boolean | undefined;
  /** The alerts that remain. */
  readonly open: readonly Alert[];
  /** The guests with `mode: protect`. The daily check passes over all others. */
  readonly checked?: ReadonlySet<string>;
}

/** What differs from the plain all-clear of the catalogue. */
type Ending = Partial<Pick<AlertContent, 'text' | 'next'>> & {
  readonly about?: Partial<About>;
};

/** Null: the end of the alert is no news. */
export function resolutionOf(
  key: string,
  need: Need,
  present: Present,
): (AlertContent & Pick<Notice, 'title' | 'about'>) | null {
  const { container } = need;
  const condition = conditionOf(key);
  if (condition === null) return null;
  const ending = endingOf(condition, need, present);
  if (ending === null) return null;
  const { kind, name, subject } = condition;
  const { about, text = '', ...rest } = ending;
  // Good news that is not about one guest must not read as an all-clear.
  const down = container !== null && present.up.has(container) ? [] : present.down;
  // A title that names no guest or node would also seem to end the warnings of the daily check.
  const isGeneral = container === null && subject !== 'node' && subject !== 'guest-or-node';
  const mayHaveWarnings = hasOpen(present, 'ahead') || (present.hasPeer === true && kind !== 'sight');
  const state = down.length > 0 || (isGeneral && mayHaveWarnings) ? 'ended' : 'resolved';
  const facts = withFacts({ kind }, { name, state, ...about });
  const isInTitle = state === 'ended' && riskOf(facts) !== undefined;
  return {
    ...rest,
    ...worded(container, facts),
    container,
    text: isInTitle ? '' : text,
  };
}

/**
 * Adds to the end of an alert the guests that are down at its delivery. Each of them gets an all-clear, unlike one that has
 * only failed a few checks.
 */
export function withDownGuests(notice: Notice, { containers }: State): Notice {
  const { container, claims } = notice;
  const names = Object.entries(containers).flatMap(([name, { down, verdict }]) =>
    down && verdict?.kind === 'unhealthy' ? name : [],
  );
  const isEnd = needKeyOf(notice) !== undefined && claims?.[0]?.state === 'resolved';
  if (!isEnd || names.length === 0 || containers[container ?? '']?.verdict?.kind === 'healthy') return notice;
  return { ...notice, text: [notice.text, `not healthy: ${listed(names)}`].filter(Boolean).join('; ') };
}

function endingOf({ kind, name, key }: Condition, need: Need, present: Present): Ending | null {
  // An alert also ends when its guest is stopped manually, or its guest or node is removed from the inventory.
  const isUp = present.up.has(name);
  const endedBy = movedSince(need, present).includes(name) ? 'failover' : undefined;
  const isFixed = need.isAboutCopies === true || need.about?.kind === 'unprotected';
  const guest = (): Ending => (isUp ? { about: { kind: isFixed ? 'fixed' : 'up', endedBy } } : {});
  const endings: Partial<Record<ConditionKind, () => Ending | null>> = {
    container: guest,
    down: guest,
    'stopped-by-hand': guest,
    again: () => (isUp ? {} : { about: { kind: 'container' } }),
    slow: () => null,
    uncopied: () =>
      present.open.some((alert) => alert.key === `unsaved ${name}`)
        ? null
        : isUp
          ? { about: { kind: 'fixed' } }
          : {},
    jobs: () => ({ about: { endedBy } }),
    off: () => {
      const advice =
        present.hasGuestsAway?.(name) === true
          ? { next: failbackAdvice(proxwarden('failback', [], { node: name })) }
          : {};
      return isUp ? { ...nodeIsBack(name, need), ...advice } : {};
    },
    reset: () => (isUp ? nodeIsBack(name, need) : null),
    // The alert also ends when the node fails, or all watchdogs are disarmed.
    unarmed: () => (isUp && !hasOpen(present, 'disarmed') ? {} : null),
    run: () => (need.about?.kind === 'state-damaged' ? { about: { kind: 'state-damaged' } } : {}),
    service: () => (present.hosts?.includes(name) === true ? { about: { kind: 'run' } } : {}),
    split: () => ({ next: 'check the changes that were made during the split' }),
    ahead: () => {
      if (isAboutMissingNode(key) && need.parts === undefined && present.returnedNode !== undefined)
        return nodeIsBack(present.returnedNode, need);
      // Obstacles share a title, and differ in the reason before their step. A finding's title is its reason.
      const reason = need.next === undefined || need.text === '' ? need.title : need.text;
      const all = need.about?.guests;
      const guests = all?.filter((each) => present.checked?.has(each) !== false);
      // An edit of the inventory has ended the checks, but not the problem.
      if (all !== undefined && all.length > 0 && guests?.length === 0)
        return {
          about: { kind: 'unprotected', guests: all, state: 'ended' },
          text: `no longer checked: ${riskOf({ kind: 'ahead', guests: all, obstacle: name }) ?? reason}`,
        };
      // The last all-clear for these guests covers this one.
      const remains = guests?.every((each) => present.open.flatMap(guestsAtRisk).includes(each)) === true;
      const about = { guests, obstacle: name, endedBy: remains ? 'warning' : undefined } as const;
      return { about, text: `no longer applies: ${riskOf({ kind: 'ahead', ...about }) ?? reason}` };
    },
    sight: () => withWaitingGuests(monitoringResumed(need, present), need, present),
  };
  const ending = endings[kind];
  return ending === undefined ? {} : ending();
}

/** A node's return is the all-clear of some warnings. The daily check withdraws its own once another names the cause. */
function guestsAtRisk({ key, about, container }: Alert): string[] {
  const kind = kindOf(key);
  if (kind === 'unsaved' || kind === 'uncopied') return container === null ? [] : [container];
  return kind === 'ahead' && !isAboutMissingNode(key) ? (about?.guests ?? []) : [];
}

/** The guests that have moved since the alert was sent. */
function movedSince(need: Need, { movedAt }: Present): string[] {
  const sent = sentOf(need);
  return [...movedAt].flatMap(([name, at]) => (sent !== undefined && at > sent.at ? name : []));
}

function nodeIsBack(name: string, need: Need): Ending {
  return { about: { kind: 'node-back', name, absentAt: sentOf(need)?.at, state: undefined } };
}

/** An alarm about guests that could not start without quorum ends with their names. */
function withWaitingGuests(ending: Ending, { about }: Need, { up, hasNodeReturned }: Present): Ending {
  const guests = about?.kind === 'awaits-node' ? (about.guests ?? []).filter((name) => up.has(name)) : [];
  if (guests.length === 0 || ending.text !== undefined) return ending;
  // After a failover, the notice about the old copies already has the node's return as its title.
  return ending.about?.kind === 'node-back' && hasNodeReturned === true
    ? { ...ending, about: { kind: 'up', guests }, text: `the cluster has quorum again, with ${about?.name}` }
    : { ...ending, text: `${listed(guests)} ${guests.length === 1 ? 'is' : 'are'} up again` };
}

function monitoringResumed(need: Need, present: Present): Ending {
  const { up, hasNodeReturned = false, offlineNodes = [], silentNodes = [] } = present;
  const { parts = [] } = sentOf(need) ?? {};
  const monitoring = { about: { state: 'ended' } } as const;
  if (silentNodes.length > 0)
    return {
      ...monitoring,
      text: `the API of ${listed(silentNodes)} does not respond`,
      next: toRun(onNode(silentNodes, shellStep('systemctl restart pveproxy pvedaemon', 'none'))),
    };
  // The last of two nodes has regained quorum for a failover, and the other one is still down.
  if ((offlineNodes.length > 0 || !hasNodeReturned) && movedSince(need, present).length > 0)
    return { about: { state: 'ended', endedBy: 'failover' } };
  const { kind, name } = need.about ?? {};
  const place = parts.find((part) => part.includes('/') && up.has(part));
  if (place !== undefined) return nodeIsBack(place, need);
  const isUp = [...up].some((one) => one.endsWith(`/${name}`));
  const lackedQuorum = kind === 'no-quorum' || parts.some((part) => part.includes('/'));
  if (offlineNodes.length > 0)
    return lackedQuorum
      ? { about: { kind: 'without-node', name: listed(offlineNodes), state: 'ended' } }
      : { ...monitoring, text: `still offline: ${listed(offlineNodes)}` };
  if (isUp && kind === 'unreachable') return { about: { name, absentAt: sentOf(need)?.at } };
  return isUp && kind === 'no-quorum' ? { about: { kind, name } } : {};
}

function hasOpen({ open }: Present, kind: ConditionKind): boolean {
  return open.some(({ key }) => kindOf(key) === kind);
}
