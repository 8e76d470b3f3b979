/**
 * The last part of `cleanup`: the archives that no job prunes. These are ProxWarden's backups of deleted copies, and a
 * released archive of an original on a node's own storage.
 */

import { backupsOfDeletedCopies, recordLeftBackups } from '../../act/backup/left-backups.ts';
import { listGuestBackups } from '../../act/backup/list.ts';
import { pruneNow } from '../../act/backup/prune.ts';
import type { PruneEntry } from '../../decide/backups/prune.ts';
import { isKeptArchiveOf } from '../../model/copies/kept-archive.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { FailedError, InputError, messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { counted, listed } from '../../util/text.ts';
import type { Session } from '../session.ts';
import { printOut } from '../terminal/print.ts';
import { askYesNo, prompterFor } from '../terminal/prompt.ts';

interface Args {
  readonly backups: boolean;
  readonly dryRun: boolean;
  readonly json: boolean;
  readonly vmid: readonly number[] | undefined;
  readonly yes: readonly string[] | undefined;
}

interface Remaining {
  /** The vmids of the old copies that remain. */
  readonly existing: readonly number[];
  /** The storages on which the nodes keep each other's backups. */
  readonly ownStorages: readonly string[];
  /** A kept archive stands for the original, so the wait and `--node` apply to it, even without its protection. */
  readonly mayDeleteKept: boolean;
  /** The volids of the kept archives in the confirmed plan, or in that of a dry run; null: there was no plan. */
  readonly planned: readonly string[] | null;
}

export interface TemporaryBackup {
  readonly volid: string;
  readonly removed: boolean;
}

/** Deletes them with `--backups`, and otherwise names that command. */
export async function cleanUpTemporaryBackups(
  session: Session,
  guest: ProtectedGuest,
  { existing, ownStorages, mayDeleteKept, planned }: Remaining,
  args: Args,
): Promise<TemporaryBackup[]> {
  const { name } = guest;
  const print = (text: string): void => (args.json ? undefined : printOut(session.invocation.io, text));
  const found = await listGuestBackups(session, guest, { all: false, own: true }).catch((error: unknown) => {
    rethrowUnlessStepFailed(error, session.signal);
    if (args.backups) throw error;
    print(`cannot check for backups of deleted copies (${messageOf(error)})`);
    return null;
  });
  if (found === null) return [];
  const left = backupsOfDeletedCopies(session, guest, found, existing);
  if (!args.dryRun) await recordLeftBackups(session, guest, left, ownStorages);
  const isSelected = ({ backup }: PruneEntry): boolean => args.vmid?.includes(backup.vmid) ?? true;
  const ofCopies = left.filter(
    (entry) => isSelected(entry) && (args.backups || !ownStorages.includes(entry.backup.storage)),
  );
  const isPlanned = (volid: string): boolean => planned?.includes(volid) === true;
  const released = found.backups
    .filter(({ storage, notes }) => ownStorages.includes(storage) && isKeptArchiveOf(notes, guest))
    .filter((backup) => mayDeleteKept && (!backup.protected || (args.dryRun && isPlanned(backup.volid))))
    .map((backup) => ({ backup, remove: true, why: 'released' }))
    .filter(isSelected);
  const entries = [...ofCopies, ...released];
  if (entries.length === 0) return [];
  const vmids = listed([...new Set(ofCopies.map(({ backup }) => String(backup.vmid)))]);
  const what = listed(
    [
      ...(ofCopies.length === 0
        ? []
        : [`${counted(ofCopies.length, 'backup')} that ProxWarden made of the temporary vmid ${vmids}`]),
      ...released.map(({ backup }) => `the released archive ${backup.volid}`),
    ],
    Infinity,
  );
  const isConfirmed =
    args.yes !== undefined || (planned !== null && released.every(({ backup }) => isPlanned(backup.volid)));
  let removed = false;
  if (!args.backups) print(`to delete ${what}, run \`proxwarden cleanup ${name} --backups --yes ${name}\``);
  else if (args.dryRun) print(`would delete ${what}`);
  else if (isConfirmed || (await confirm(session, name, what))) {
    const { failures } = await pruneNow(session, guest, found, entries);
    await session.reporter.end();
    if (failures.length > 0)
      throw new FailedError(`the cleanup of ${name} is incomplete: ${failures.join('; ')}`);
    print(`deleted ${what}`);
    removed = true;
  }
  return entries.map(({ backup: { volid } }) => ({ volid, removed }));
}

function confirm({ invocation }: Session, name: string, what: string): Promise<boolean> {
  const asker = prompterFor(invocation);
  if (asker === null)
    throw new InputError('deleting backups requires confirmation', {
      hint: `run \`proxwarden cleanup ${name} --backups --yes ${name}\``,
    });
  return askYesNo(asker, `Delete ${what}?`, false);
}
