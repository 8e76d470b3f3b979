/** The last part of `cleanup`: the backups that ProxWarden made of deleted copies, which no job prunes anymore. */

import { listGuestBackups } from '../../act/backup/list.ts';
import { planPrune, pruneNow } from '../../act/backup/prune.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { FailedError, InputError, messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { counted, listed } from '../../util/text.ts';
import type { Session } from '../session.ts';
import { printOut } from '../terminal/print.ts';
import { askYesNo, prompterFor } from '../terminal/prompt.ts';

const KEEP_NONE = { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };

interface Args {
  readonly backups: boolean;
  readonly dryRun: boolean;
  readonly json: boolean;
  readonly vmid: readonly number[] | undefined;
  readonly yes: readonly string[] | undefined;
}

export interface TemporaryBackup {
  readonly volid: string;
  readonly removed: boolean;
}

/**
 * Deletes them with `--backups`, and otherwise names that command. As in `backup prune`, a backup stays if it may
 * contain unique data, or if the current copy has none. `existing`: the vmids of the old copies that remain.
 */
export async function cleanUpTemporaryBackups(
  session: Session,
  guest: ProtectedGuest,
  {
    existing,
    isOnKeeper,
  }: { readonly existing: readonly number[]; readonly isOnKeeper: (volid: string) => boolean },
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
  const inUse = new Set([guest.vmid, found.current.vmid, ...existing]);
  const entries = planPrune(session, guest, found, { keep: KEEP_NONE, all: false }).filter(
    ({ remove, backup: { vmid } }) => remove && !inUse.has(vmid) && (args.vmid?.includes(vmid) ?? true),
  );
  // The service deletes those on a keeper as newer ones arrive, so they need no command.
  if (entries.every(({ backup }) => !args.backups && isOnKeeper(backup.volid))) return [];
  const vmids = listed([...new Set(entries.map(({ backup }) => String(backup.vmid)))]);
  const what = `${counted(entries.length, 'backup')} that ProxWarden made of the temporary vmid ${vmids}`;
  let removed = false;
  if (!args.backups) print(`to delete ${what}, run \`proxwarden cleanup ${name} --backups --yes ${name}\``);
  else if (args.dryRun) print(`would delete ${what}`);
  else if (args.yes !== undefined || (await confirm(session, name, what))) {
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
