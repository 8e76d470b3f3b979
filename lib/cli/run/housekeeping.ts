/** The tasks at the end of a run. No failover, alert or poll of the service waits for them. */

import { remindOfKeptArchives } from '../../act/backup/archive-reminder.ts';
import { checkJobCoverage } from '../../act/backup/job-coverage.ts';
import { releaseBackups } from '../../act/backup/release.ts';
import { findNewInstallations } from '../../act/boot/new-installations.ts';
import { suspensionOf, type DecidedPoll, type RunResult } from '../../act/check-and-failover.ts';
import { completeLateFailovers } from '../../act/failover/late-finish.ts';
import { checkPairs } from '../../act/fence/check-pairs.ts';
import { watchPlugs } from '../../act/fence/watch-plugs.ts';
import { renewInstanceNotes } from '../../act/mutual/instance-notes.ts';
import { busyGuests } from '../../act/operation/running.ts';
import { removeRedundantCopies } from '../../act/original/auto-cleanup.ts';
import { returnOnboot } from '../../act/original/return-onboot.ts';
import { recordAvailability } from '../../act/run/availability.ts';
import { rememberReplicas } from '../../act/run/remember-replicas.ts';
import { saveConfigs } from '../../act/run/save-configs.ts';
import { watchWatchdogs } from '../../act/watchdog/watch-watchdogs.ts';
import { isLeftToPeer } from '../../decide/mutual/instances.ts';
import { textOf } from '../../util/advice.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { copySharedFiles } from '../open/local-record.ts';
import { saveAddresses } from '../open/saved-addresses.ts';
import type { Session } from '../session.ts';
import { startOwedBackup } from './owed-backup.ts';
import type { SeriesRun } from './series.ts';

/**
 * - `all guests`: the run was not limited to some guests.
 * - `valid inventory`: no fallback replaces an invalid one. Every task that deletes something needs this.
 * - `quiet run`: no failures are being counted, and the run has not acted.
 */
type Condition = 'all guests' | 'valid inventory' | 'quiet run';

export interface FinishedRun extends RunResult, Pick<SeriesRun, 'background'> {
  /** The poll that counted toward the failure thresholds. */
  readonly counted: DecidedPoll;
  /** Guests with a running operation. */
  readonly busy: ReadonlyMap<string, string>;
  /** Whether a pause, a maintenance or an outdated view forbids changes to this guest. */
  readonly isHeld: (name: string) => boolean;
}

export interface HousekeepingTask {
  /** Follows "cannot" in an error message. */
  readonly name: string;
  readonly needs: readonly Condition[];
  /** The task also runs on a node without quorum, while that waits for an operator's confirmation. */
  readonly takesConfirmations?: true;
  /** The task also runs on a node that has quorum, but waits in its boot hold. */
  readonly runsInBootHold?: true;
  /** May return errors that did not stop the task. */
  readonly run: (session: Session, run: FinishedRun) => Promise<readonly string[] | void> | void;
}

/** features/each-run.ts adds the tasks of the features. */
export const CORE_TASKS: readonly HousekeepingTask[] = [
  {
    name: 'finish the failovers of late copies',
    needs: ['valid inventory'],
    run: (s, run) => completeLateFailovers(s, run.observation, (name) => isBusyOrHeld(run, name)),
  },
  { name: 'renew the instance notes', needs: [], run: (s, run) => renewInstanceNotes(s, run.observation) },
  { name: 'save the configs of copies', needs: [], run: (s, run) => saveConfigs(s, run.observation) },
  { name: 'list the replicas', needs: [], run: (s, run) => rememberReplicas(s, run.observation) },
  { name: 'check the backup jobs', needs: [], run: (s, run) => checkJobCoverage(s, visibleClusters(run)) },
  {
    name: 'delete old copies',
    needs: ['all guests', 'valid inventory'],
    run: (s, run) =>
      removeRedundantCopies(s, run.observation, (name) => isBusyOrHeld(run, name) || isOfPeer(run, name)),
  },
  {
    name: 'list the kept archives',
    needs: ['all guests', 'valid inventory', 'quiet run'],
    run: (s, run) => remindOfKeptArchives(s, run.observation, (name) => run.busy.has(name)),
  },
  {
    name: 'restore onboot',
    needs: ['all guests', 'valid inventory'],
    run: (s, run) => returnOnboot(s, run.observation, run.busy),
  },
  {
    name: 'release protected backups',
    needs: ['all guests', 'valid inventory', 'quiet run'],
    run: (s, run) => releaseBackups(s, (name) => isBusyOrHeld(run, name)),
  },
  { name: 'read the plugs', needs: [], run: (s, run) => watchPlugs(s, run.observation) },
  { name: 'check the watchdogs', needs: [], run: (s, run) => watchWatchdogs(s, run.observation) },
  {
    name: 'look for new nodes',
    needs: ['all guests'],
    run: (s, run) => findNewInstallations(s, run.observation),
  },
  { name: 'check the pairs', needs: [], run: (s, run) => checkPairs(s, run.observation) },
  {
    name: 'record the availability',
    needs: [],
    run: (s, { counted }) => recordAvailability(s, counted.observation, counted.decisions, counted.moving),
  },
  { name: 'save the inventory', needs: ['all guests', 'valid inventory'], run: (s) => s.saveLastValid() },
  {
    name: 'save the addresses of the targets',
    needs: ['quiet run'],
    run: (s) => saveAddresses(s.inventory, s.state.local, s.runtime),
  },
  { name: 'copy the shared inventory', needs: ['all guests', 'valid inventory'], run: copySharedFiles },
  { name: 'repeat a postponed backup', needs: ['all guests'], run: startOwedBackup },
];

/** Runs the tasks whose conditions are met, and returns their errors. A failed task does not stop the others. */
export async function keepHouse(
  session: Session,
  tasks: readonly HousekeepingTask[],
  {
    result,
    counted,
    isFull,
    seriesRun,
  }: {
    readonly result: RunResult;
    readonly counted: DecidedPoll;
    readonly isFull: boolean;
    readonly seriesRun: SeriesRun;
  },
): Promise<string[]> {
  const isMet: Record<Condition, boolean> = {
    'all guests': isFull,
    'valid inventory': session.inventory.standIn === undefined,
    'quiet run': isQuietRun(result),
  };
  const finished: FinishedRun = {
    ...result,
    background: seriesRun.background,
    counted,
    // The run may have started or ended operations since its poll.
    busy: busyGuests(session).busy,
    isHeld: (name) => suspensionOf(session, result.observation, name) !== null,
  };
  const errors: string[] = [];
  for (const { name, needs, run } of tasks) {
    // The later run does the remaining tasks.
    if (seriesRun.isOvertaken()) break;
    if (seriesRun.busyTasks.has(name) || !needs.every((condition) => isMet[condition])) continue;
    seriesRun.busyTasks.add(name);
    try {
      errors.push(...((await run(session, finished)) ?? []));
    } catch (error) {
      rethrowUnlessStepFailed(error, session.signal);
      errors.push(
        `cannot ${name}: ${messageOf(error)}${error.hint === undefined ? '' : ` → ${textOf(error.hint)}`}`,
      );
    } finally {
      seriesRun.busyTasks.delete(name);
    }
  }
  return errors;
}

function isQuietRun({ decisions, outcomes, observation }: RunResult): boolean {
  return (
    outcomes.length === 0 &&
    decisions.every(({ kind }) => kind === 'none' || kind === 'blocked') &&
    Object.values(observation.clusters).every(({ quorate }) => quorate)
  );
}

function visibleClusters({ observation }: RunResult): Set<string> {
  return new Set(
    Object.values(observation.clusters).flatMap(({ via, cluster }) => (via === null ? [] : [cluster])),
  );
}

function isBusyOrHeld({ busy, isHeld }: FinishedRun, name: string): boolean {
  return busy.has(name) || isHeld(name);
}

function isOfPeer({ decisions }: RunResult, name: string): boolean {
  return decisions.some((decision) => decision.container === name && isLeftToPeer(decision));
}
