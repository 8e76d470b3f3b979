/** Alerts for guests that are running, but would not survive the next node failure. Pure. */

import { MOVE_WAIT_MS } from '../../../act/backup/job-coverage.ts';
import type { RunResult } from '../../../act/check-and-failover.ts';
import { freeingAdvice } from '../../../decide/backups/archive-space.ts';
import { transferProblemOf } from '../../../decide/backups/keepers.ts';
import { getsNightlyBackups, isNightly } from '../../../decide/backups/nightly.ts';
import { tightDisks } from '../../../decide/backups/tight-disks.ts';
import { isLeftToPeer } from '../../../decide/mutual/instances.ts';
import { isEndedByReturn } from '../../../decide/nodes/recheck-after-return.ts';
import { kindOf } from '../../../model/conditions.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { otherMembers } from '../../../model/inventory/mutual.ts';
import type { Operation } from '../../../model/operation.ts';
import { sentOf } from '../../../model/state/need.ts';
import { getOwn } from '../../../util/lists.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../util/units.ts';
import { riskOf } from '../facts/catalogue.ts';
import { type Alert } from '../facts/notices.ts';
import { hasLostNode, isMoving } from '../facts/progress.ts';
import { unverifiedAlert } from './unverified.ts';

export function dailyCheckAlerts({ state }: RunResult, running: readonly Operation[], now: number): Alert[] {
  const found = (state.ahead?.found ?? []).filter(
    ({ key, awaitsNode }) => awaitsNode !== true || !isEndedByReturn(`ahead ${key}`, state),
  );
  // That alert is about the same missing node, and has the same step.
  const lacksSpareVote = Object.entries(state.needs).some(
    ([key, need]) => kindOf(key) === 'no-spare-vote' && sentOf(need) !== undefined,
  );
  // The alarm about a failed node's guests has a step for that node, which the owner needs time to take.
  const isNodeInAlarm = Object.values(state.containers).some((record) => record.down && hasLostNode(record));
  return found.map(({ key, title, text, next, guests, awaitsNode, isUnknown }) => {
    const isBlocked = guests?.every((guest) => state.ahead?.ifNodeDies?.[guest] === 'blocked') === true;
    // The title of an obstacle says that the guests would not be failed over, and that of a silent node names it.
    const isObstacle = guests !== undefined && !key.includes(' ') && key !== 'unverified';
    const kind = isBlocked ? 'no-failover' : isObstacle ? 'obstacle' : 'ahead';
    const omitted = isObstacle || title === riskOf({ kind: 'ahead', obstacle: key }) ? [title] : undefined;
    const isInOutage = isMoving({ state, running, now }) || (awaitsNode === true && isNodeInAlarm);
    const alert = {
      key: `ahead ${key}` as const,
      container: null,
      title,
      about: { kind, guests, obstacle: key, omitted } as const,
      text,
      next,
      // A missing node is one piece of news, however many guests have recovered since.
      parts: awaitsNode === true ? undefined : guests,
      // Risks can wait until the outage is over.
      delayMs: awaitsNode === true && lacksSpareVote ? Infinity : isInOutage ? HOUR_MS : 0,
      reminderMs: 7 * DAY_MS,
    };
    return isUnknown === true ? unverifiedAlert(alert, 'the last check was incomplete') : alert;
  });
}

/** Alerts for copies that a backup or replication job misses. */
export function jobAlerts(
  { state, decisions }: RunResult,
  inventory: Inventory,
  running: readonly Operation[],
  now: number,
): Alert[] {
  return decisions.flatMap((decision) => {
    const { container } = decision;
    const { coverage, current } = state.containers[container] ?? {};
    if (coverage?.problem == null || coverage.vmid !== current?.vmid || isLeftToPeer(decision)) return [];
    // The other instance reports this, and its jobs cannot be changed while its node is down.
    if (otherMembers(inventory).includes(current.cluster)) return [];
    return {
      key: `jobs ${container}`,
      container,
      text: '',
      next: coverage.problem,
      parts: [String(coverage.vmid)],
      delayMs: isMoving({ state, running, now }) ? MOVE_WAIT_MS : 0,
      reminderMs: DAY_MS,
    };
  });
}

/** Alerts for guests of which no new backup reaches another node. */
export function transferAlerts(result: RunResult, inventory: Inventory): Alert[] {
  return [...failureAlerts(result, inventory), ...abandonedAlerts(result, inventory)];
}

/** Alerts for guests whose nightly backup is missing, or whose newest one does not reach another node. */
function failureAlerts({ state }: RunResult, { guests, digest }: Inventory): Alert[] {
  return Object.values(guests).flatMap((guest) => {
    const { name } = guest;
    const { unsaved } = state.containers[name] ?? {};
    const gaps = state.backupGaps?.[guest.cluster];
    // An edit that ends the nightly backups solves nothing, so their alert lasts until the next comparison replaces it.
    const awaitsComparison =
      Object.hasOwn(state.needs, `unsaved ${name}`) &&
      gaps !== undefined &&
      gaps.inventory !== digest &&
      !gaps.abandoned.some(({ container }) => container === name);
    const isMissing =
      unsaved !== undefined && (getsNightlyBackups(guest, state.containers[name]) || awaitsComparison);
    const problem = isMissing ? { ...unsaved, isAlerted: true } : transferProblemOf(state, guest);
    if (problem?.isAlerted !== true) return [];
    return {
      key: isMissing ? `unsaved ${name}` : `uncopied ${name}`,
      parts: isMissing ? ['night'] : undefined,
      container: name,
      text: problem.text,
      next: problem.next,
      reminderMs: DAY_MS,
    };
  });
}

/** Alerts for guests that nothing backs up any more. The owner may intend that, so there is no reminder. */
function abandonedAlerts({ state }: RunResult, { clusters, guests }: Inventory): Alert[] {
  return Object.keys(clusters)
    .flatMap((cluster) => state.backupGaps?.[cluster]?.abandoned ?? [])
    .flatMap(({ container, label, text, next }) => {
      const guest = getOwn(guests, container ?? '');
      if (container !== null && (guest === undefined || isNightly(guest))) return [];
      // A new guest may be an experiment, or about to be added.
      const delayMs = container === null ? 6 * HOUR_MS : 0;
      return {
        key: `unsaved ${container ?? label}`,
        container,
        text,
        next,
        parts: ['all'],
        delayMs,
        reminderMs: Infinity,
      };
    });
}

/** Alerts for system disks that near their reserve. */
export function tightDiskAlerts(
  { state, observation }: RunResult,
  inventory: Inventory,
  now: number,
): Alert[] {
  return Object.values(observation.clusters).flatMap((view) =>
    tightDisks(inventory, view, state).map(({ key, node, text, missing }) => {
      const advice = getOwn(state.diskAdvice ?? {}, key);
      const isRecent = advice !== undefined && Math.abs(now - advice.at) < 2 * HOUR_MS;
      return {
        key,
        container: null,
        text,
        next: isRecent ? advice.next : freeingAdvice(node, missing, []),
        // The end of this run finds the jobs and the archives.
        delayMs: isRecent ? 0 : 2 * MINUTE_MS,
        reminderMs: DAY_MS,
      };
    }),
  );
}
