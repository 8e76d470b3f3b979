/** One sync: fetches the upstream branch, validates its commit, fast-forwards, and records the result. */

import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { losesAlerts } from '../../../inventory/changes.ts';
import { formatProblem, InventoryError } from '../../../inventory/problems.ts';
import { inventoryPrograms } from '../../../inventory/program-digests.ts';
import { fileDigest, readSyncRecord, snapshotDir, syncPath } from '../../../inventory/read/clone.ts';
import { isInventoryFile } from '../../../inventory/read/files.ts';
import { shortCommit, type SyncRecord } from '../../../model/inventory/checkout.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { ticketLock } from '../../../state/lock/ticket-lock.ts';
import { textOf } from '../../../util/advice.ts';
import type { Clock } from '../../../util/clock.ts';
import {
  errnoOf,
  FailedError,
  EXIT,
  InputError,
  LockedError,
  messageOf,
  ProxwardenError,
} from '../../../util/errors.ts';
import { redact } from '../../../util/redact.ts';
import { shellWord } from '../../../util/text.ts';
import { HOUR_MS, MINUTE_MS } from '../../../util/units.ts';
import {
  appliedMessage,
  compareProtection,
  switchMessage,
  SyncError,
  withMessage,
  withoutProblem,
  withProblem,
  type ProtectionChange,
} from '../decide/messages.ts';
import {
  assertNoLocalCommits,
  damageError,
  isAncestor,
  keepCommand,
  changedPaths,
  filesOf,
  readBase,
  readUpstream,
  type Upstream,
} from '../observe/history.ts';
import { branchName, exposedCredential, readBranches } from '../observe/remote.ts';
import type { Service } from '../observe/service.ts';
import type { Git } from '../system/git.ts';
import { moveWorkTree, removeStaleLocks, repair, saveSnapshot } from './apply.ts';
import { fetchUpstream, followAdvice } from './fetch.ts';
import { pruneSnapshots, removeTree, writeRecord } from './files.ts';
import { assertUnlocked, removeLeftovers } from './leftovers.ts';
import { currentInventory, pathsWithin, prepareUpdate } from './prepare.ts';
import { planPublication, type SharedInventory } from './publish.ts';

export interface SyncContext {
  readonly git: Git;
  /** The real path of the inventory directory. */
  readonly dir: string;
  readonly service: Service;
  readonly clock: Clock;
  readonly dryRun: boolean;
  readonly isScheduled?: boolean;
  /** Set if the service reads the inventory that all nodes share, and not the clone. */
  readonly shared?: SharedInventory | undefined;
}

export interface SyncResult {
  readonly upstream: string;
  readonly commit: string;
  /** Null: the clone was up to date. */
  readonly change: ProtectionChange | null;
}

/** Rejects with the reason if the upstream commit is not applied. */
export async function syncClone(context: SyncContext): Promise<SyncResult> {
  const { clone } = context.git;
  const followed = join(clone, readSyncRecord(clone)?.inventory ?? relative(clone, context.dir));
  // Its files would change without validation.
  if (followed !== context.dir && existsSync(followed))
    throw new InputError(`${clone} is already synced for the inventory ${followed}`, {
      hint: `use one clone for each inventory; if that one is no longer used, delete ${syncPath(clone)}`,
    });
  try {
    mkdirSync(syncPath(clone, 'snapshots'), { recursive: true });
    const lock = ticketLock(syncPath(clone)).tryAcquire();
    if (!lock.mine)
      throw new LockedError(`another sync is running in ${clone}`, { hint: lock.refusal(0).hint ?? '' });
    try {
      lock.begin?.();
      return await fetchAndApply(context);
    } finally {
      lock.release();
    }
  } catch (error) {
    throw explained(error, clone);
  }
}

async function fetchAndApply(context: SyncContext): Promise<SyncResult> {
  const { git, dir, service, dryRun } = context;
  let commit: string | null = null;
  try {
    removeLeftovers(git.clone);
    const upstream = await readUpstream(git);
    const interrupted = readSyncRecord(git.clone)?.applying ?? null;
    if (interrupted !== null) {
      if (dryRun) throw new FailedError('the last sync was interrupted', { hint: 'run `proxwarden sync`' });
      await removeStaleLocks(git, interrupted);
      await repair(git, interrupted);
    }
    await recordWorkTree(context, upstream, currentInventory(dir, service));
    const exposure = exposedCredential(git.clone);
    updateRecord(context, (record) =>
      exposure === null
        ? withoutProblem(record, 'exposure')
        : withProblem(record, 'exposure', { key: 'url', ...exposure }),
    );
    assertUnlocked(git.clone);
    commit = await fetchUpstream(git, upstream);
    updateRecord(context, (record) => withoutProblem(record, 'outage'));
    await watchDefaultBranch(context, upstream);
    const change = await applyCommit(context, upstream, commit);
    updateRecord(context, (record) => withoutProblem(record, 'refusal'));
    return { upstream: upstream.name, commit, change };
  } catch (thrown) {
    const found = explained(thrown, git.clone);
    const mayBeDamage = found instanceof FailedError || (commit === null && found.exitCode === EXIT.usage);
    const error = (mayBeDamage ? await damageError(git) : null) ?? found;
    const why =
      error instanceof InventoryError ? error.problems.map(formatProblem).join('; ') : error.message;
    const text = redact(commit === null ? why : `commit ${shortCommit(commit)} was not applied: ${why}`);
    const next = error.hint ?? 'fix that in a new commit, or on this host';
    // A conflict lasts through later commits, but each invalid commit is news to its author.
    const key =
      error instanceof SyncError
        ? error.key
        : `${error.name} ${error instanceof InputError ? (commit ?? '') : ''}`;
    const kind =
      error.exitCode === EXIT.inconclusive || error.exitCode === EXIT.locked ? 'outage' : 'refusal';
    updateRecord(context, (record) => withProblem(record, kind, { key, text, next: textOf(next) }));
    throw new ProxwardenError(text, { exitCode: error.exitCode, hint: next, cause: error });
  } finally {
    if (readSyncRecord(git.clone)?.applying == null) removeTree(syncPath(git.clone, 'work'));
  }
}

/**
 * Reports once that this host no longer follows the default branch, whichever of the two has changed. Every fetch still
 * succeeds then, while pull requests are merged elsewhere.
 */
async function watchDefaultBranch(context: SyncContext, upstream: Upstream): Promise<void> {
  const { git, clock, dryRun } = context;
  const [known, at] = [readSyncRecord(git.clone)?.remoteHead, clock.now()];
  if (dryRun || (known !== undefined && Math.abs(at - known.at) < HOUR_MS)) return;
  const { head: ref = known?.ref ?? '' } = await readBranches(git, upstream.remote);
  const isSwitched = known?.ref === ref;
  const message = {
    at,
    event: `${ref} ${upstream.remoteRef}`,
    isWarning: true,
    title: isSwitched
      ? 'the inventory has left the default branch'
      : "the inventory's default branch has changed",
    text: `Merges into ${branchName(ref)} are not applied, because this host follows ${upstream.name}.`,
    next: isSwitched
      ? `unless that is intended, run ${git.advice(`switch ${shellWord(branchName(ref))}`)}`
      : followAdvice(git, upstream, ref),
  };
  const wasOnDefault = known !== undefined && known.ref === (known.followed ?? upstream.remoteRef);
  const hasChanged = wasOnDefault && ref !== upstream.remoteRef;
  updateRecord(context, (record) => ({
    ...(hasChanged ? withMessage(record, message) : record),
    remoteHead: { ref, at, followed: upstream.remoteRef },
  }));
}

async function applyCommit(
  context: SyncContext,
  upstream: Upstream,
  commit: string,
): Promise<ProtectionChange | null> {
  const { git, dir, service, clock, dryRun } = context;
  const base = await readBase(git, upstream);
  if (base === commit) {
    // The commit may have been pushed from this clone.
    const publish = await planPublication(context, { base, commit, candidate: dir });
    if (!dryRun) await publish?.();
    return null;
  }
  await assertNoLocalCommits(git, upstream, base);
  const current = currentInventory(dir, service);
  const update = await prepareUpdate(git, commit, { dir, service, current });
  const change = compareProtection(current, update.inventory, update.files);
  const isRewritten = !(await isAncestor(git, base, commit));
  // What the operator has accepted on one node applies to all.
  if (context.shared?.commit !== commit) {
    const accept = `to accept it, run ${git.advice(keepCommand(base), 'update-index -q --refresh', `reset --keep ${shortCommit(commit)}`)}`;
    if (isRewritten)
      throw new SyncError(
        'rewritten',
        EXIT.blocked,
        `the history of ${upstream.name} was rewritten or restored from a backup, and lacks the active commit ${shortCommit(base)}. This would be its effect. ${change.text.replace(/\.$/, '')}`,
        `to restore the missing commits, pull this clone into your working copy and push (docs/workflows.md); ${accept}`,
      );
    if (current !== null && losesAlerts(current, update.inventory))
      throw new InputError(
        'it leaves no notification target with the topic needs-person, so you would get no alerts',
        {
          hint: `add a target in a new commit; ${accept}`,
        },
      );
  }
  const publish = await planPublication(context, { base, commit, candidate: update.candidate });
  if (dryRun) return change;
  saveSnapshot(git.clone, dir, readSyncRecord(git.clone)?.commit ?? base, update);
  const at = clock.now();
  const applying = {
    at,
    commit,
    paths: [...update.paths],
    message: appliedMessage(commit, change, at),
    isSilent: change.level === 'none',
  };
  updateRecord(context, (record) => ({ ...record, applying }));
  try {
    await moveWorkTree(git, update, isRewritten);
  } catch (error) {
    await repair(git, applying);
    await recordWorkTree(context, upstream, current);
    throw error;
  }
  await recordWorkTree(context, upstream, update.inventory);
  await publish?.();
  pruneSnapshots(git.clone, at);
  return change;
}

/** Records the commit of a complete work tree. After a fast-forward, this one write switches the polls to it. */
async function recordWorkTree(
  { git, dir, clock, dryRun, isScheduled = false }: SyncContext,
  upstream: Upstream,
  inventory: Inventory | null,
): Promise<void> {
  if (dryRun) return;
  const { clone } = git;
  const commit = await readBase(git, upstream);
  const tracked = pathsWithin(clone, dir, await filesOf(git, commit));
  const edited = pathsWithin(clone, dir, await changedPaths(git, commit));
  const programs = inventory === null ? [] : inventoryPrograms(inventory).map((path) => relative(dir, path));
  const used = [...readdirSync(dir).filter(isInventoryFile), ...programs].filter((path) =>
    tracked.includes(path),
  );
  const files = [...used, ...edited].map(
    (path) => [path, edited.includes(path) ? null : (fileDigest(join(dir, path)) ?? null)] as const,
  );
  const before = readSyncRecord(clone);
  const { refusal = null, outage = null, messages = [] } = before ?? {};
  const record: SyncRecord = {
    ...before,
    version: 1,
    inventory: relative(clone, dir),
    commit,
    files: Object.fromEntries(files),
    protected:
      inventory === null
        ? before?.protected
        : Object.values(inventory.guests).flatMap(({ name, mode }) => (mode === 'protect' ? name : [])),
    ranAt: clock.now(),
    isScheduled: isScheduled || before?.isScheduled,
    applying: null,
    refusal,
    outage,
    messages,
  };
  const message = before === null ? null : switchMessage(before, record);
  writeRecord(clone, message === null ? record : withMessage({ ...record, refusal: null }, message));
  removeTree(snapshotDir(clone, commit));
}

function updateRecord({ git, clock, dryRun }: SyncContext, change: (record: SyncRecord) => SyncRecord): void {
  const record = readSyncRecord(git.clone);
  if (record === null || dryRun) return;
  const before = { ...record, ranAt: clock.now() };
  const after = change(before);
  // A sync that fails early has run too, and must not be reported as stopped.
  if (!isDeepStrictEqual(before, after) || Math.abs(before.ranAt - record.ranAt) > MINUTE_MS)
    writeRecord(git.clone, after);
}

/** Rethrows bugs and interruptions. */
function explained(error: unknown, clone: string): ProxwardenError {
  if (error instanceof ProxwardenError) return error;
  if (errnoOf(error) === undefined) throw error;
  return new FailedError(`cannot update ${clone} (${messageOf(error)})`, {
    hint: 'check the free space, and that one user owns all files of the clone',
    cause: error,
  });
}
