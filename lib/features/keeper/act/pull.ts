/** One pass of a keeper over its guests: records how the last copy has ended, and starts the next one. */

import { archiveFileName, copyingAdvice, startTransfer } from '../../../act/backup/copy-archive.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { NoSpaceError } from '../../../act/operation/reserve.ts';
import { knownMacs } from '../../../decide/backups/identity.ts';
import { nextToInspect } from '../../../decide/backups/to-inspect.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { KeeperRecord } from '../../../model/state/copying.ts';
import { readBackupStorage } from '../../../observe/backups/backups.ts';
import { withDueBackups } from '../../../observe/backups/due-backups.ts';
import type { CopyingStatus } from '../../../shell/copy-archive.ts';
import { FailedError, messageOf, rethrowUnlessStepFailed } from '../../../util/errors.ts';
import { getOwn } from '../../../util/lists.ts';
import {
  afterFailure,
  dueArchive,
  msUntilRetry,
  withJobStorage,
  type DueArchive,
  type KeptGuest,
} from '../decide/due.ts';

export interface PullInput {
  readonly observation: Observation;
  /** The keeper's guests that may lack an archive, the most important first. */
  readonly guests: readonly KeptGuest[];
  readonly record: Pick<KeeperRecord, 'started' | 'problems'>;
  /** How the last copy has ended. */
  readonly status: CopyingStatus;
}

/** Starts at most one copy. A guest whose last attempt has failed waits, so that it does not starve the others. */
export async function pullNext(
  context: ActContext,
  input: PullInput,
): Promise<Pick<KeeperRecord, 'started' | 'problems'>> {
  const { guests, record, status } = input;
  const problems = { ...record.problems };
  let started: string | undefined;
  // The guest of the last copy comes first, since the next copy erases its error.
  const isLast = ({ current }: KeptGuest): number =>
    Number(record.started?.includes(`-${current.vmid}-`) === true);
  for (const kept of guests.toSorted((a, b) => isLast(b) - isLast(a))) {
    const { guest, current, keeper } = kept;
    const before = getOwn(record.problems, guest.name);
    const now = context.runtime.clock.now();
    const isWaiting = before !== undefined && msUntilRetry(before, now) > 0;
    if (started !== undefined || isWaiting) continue;
    let due: DueArchive | null = null;
    try {
      due = await findDueArchive(context, input.observation, kept);
      if (due === null) {
        delete problems[guest.name];
        continue;
      }
      const name = archiveFileName(due.archive.volid);
      if (name === record.started)
        throw status.kind === 'failed'
          ? new FailedError(status.why, { hint: status.hint })
          : new FailedError('the copying was interrupted');
      const transfer = { archive: due.archive, from: current.node, to: keeper };
      await startTransfer({ ...context, guest }, transfer, { isUrgent: false });
      started = name;
    } catch (error) {
      rethrowUnlessStepFailed(error, context.signal);
      const failure = {
        text: messageOf(error),
        next: error.hint ?? copyingAdvice(current.node, keeper.node),
        isUrgent: error instanceof NoSpaceError || (due !== null && now >= due.urgentAt),
      };
      problems[guest.name] = afterFailure(before, failure, now);
    }
  }
  return { problems, started };
}

/** Throws FailedError if a storage cannot be listed. */
async function findDueArchive(
  context: ActContext,
  polled: Observation,
  { guest, current, keeper, from }: KeptGuest,
): Promise<DueArchive | null> {
  const { apis, runtime, signal } = context;
  const state = context.state.read();
  const observation = await withDueBackups({ ...context, state }, polled, [guest]);
  const [view, api] = [observation.clusters[guest.cluster], apis.get(guest.cluster)];
  if (view === undefined || api === undefined) return null;
  const macs = knownMacs(guest, current, observation, state.containers[guest.name]);
  const rules = { guest, current, macs, now: runtime.clock.now() };
  const ofJobs = await readBackupStorage({
    api,
    view,
    storage: from,
    wanted: new Set([current.vmid]),
    toInspect: (listed) => nextToInspect(listed, { ...rules, guest: withJobStorage(guest) }),
    state,
    through: current.node,
    signal,
  });
  const unlisted = observation.unlisted?.find(({ storage }) => storage === keeper.storage)?.why;
  const due =
    unlisted === undefined
      ? dueArchive([...observation.backups, ...ofJobs.backups], view, keeper.storage, rules)
      : null;
  const problem = unlisted ?? (due === null ? ofJobs.problem : null);
  if (problem !== null) throw new FailedError(problem, { hint: 'run `proxwarden doctor`' });
  return due;
}
