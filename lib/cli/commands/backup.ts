/** `proxwarden backup`: creates, lists, prunes and protects backups. */

import { listGuestBackups, listingNode } from '../../act/backup/list.ts';
import { backUpNow, describeBackup } from '../../act/backup/manual-backup.ts';
import { planPrune, pruneNow } from '../../act/backup/prune.ts';
import { setProtection } from '../../act/operation/read-back.ts';
import { quorateApi } from '../../act/operation/steps.ts';
import { chooseBackup } from '../../decide/backups/choose.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { toJson } from '../../tell/formats/json.ts';
import {
  backupRow,
  backupTable,
  pruneRow,
  protectedLines,
  pruneTable,
  recentRows,
  type BackupRow,
  type PruneRow,
} from '../../tell/views/backup-table.ts';
import { EXIT, FailedError, InputError, type ExitCode } from '../../util/errors.ts';
import { formatSize } from '../../util/units.ts';
import type { Invocation } from '../command.ts';
import type { CommonArgs } from '../directories.ts';
import { forEachGuest } from '../each-guest.ts';
import { guestsOfThisInstance } from '../instances.ts';
import { requireGuest } from '../select-guests.ts';
import { withSession, type Session } from '../session.ts';
import { printOut, printResult, printPreviews } from '../terminal/print.ts';

const ACTIONS = ['create', 'list', 'prune', 'protect', 'unprotect'];

interface BackupArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly action: string;
  readonly names: readonly string[];
  readonly volid: string | undefined;
  readonly all: boolean;
}

export async function runBackup(args: BackupArgs, invocation: Invocation): Promise<ExitCode> {
  const isAction = ACTIONS.includes(args.action);
  const action = isAction ? args.action : 'create';
  const names = isAction ? args.names : [args.action, ...args.names];
  return withSession(args, invocation, { steps: true }, async (session) => {
    const guests =
      names.length === 0
        ? Object.values(session.inventory.guests).filter((c) => c.mode !== 'off')
        : names.map((n) => requireGuest(session.inventory, n));
    if (args.all && action !== 'prune' && action !== 'list')
      throw new InputError('--all applies only to `backup list` and `backup prune`');
    if (action === 'list') return list(session, guests, args.all);
    const own = (): ProtectedGuest[] => (names.length === 0 ? guestsOfThisInstance(session, guests) : guests);
    if (action === 'prune') return prune(session, names.length > 0, own(), args);
    if (action === 'create') return (args.dryRun ? preview : create)(session, own());
    const [guest] = guests;
    if (guest === undefined || guests.length !== 1 || args.volid === undefined)
      throw new InputError(
        `specify one guest and one backup: \`proxwarden backup ${action} NAME --volid VOLID\``,
      );
    const found = await listGuestBackups(session, guest, { all: false, requested: args.volid });
    const { cluster } = found.current;
    if (!found.backups.some((b) => b.volid === args.volid))
      throw new FailedError(
        `backup ${args.volid} of ${guest.name} not found on ${[...found.nodes.keys()].join(' or ')}`,
      );
    const [node, storage] = [listingNode(found, args.volid), storageOf(args.volid)];
    const api = await quorateApi(session, cluster);
    if (!args.dryRun)
      await setProtection(session, api, { node, storage, volid: args.volid }, action === 'protect');
    printResult(invocation.io, {
      json: { container: guest.name, volid: args.volid, action, dryRun: args.dryRun },
      text: args.dryRun ? `would ${action} ${args.volid}` : `${args.volid} is now ${action}ed`,
    });
    return EXIT.ok;
  });
}

function preview(session: Session, guests: readonly ProtectedGuest[]): Promise<ExitCode> {
  return forEachGuest(
    session,
    guests,
    async (guest) => ({ container: guest.name, text: await describeBackup(session, guest) }),
    (previews) => {
      printPreviews(session.invocation.io, previews);
      return EXIT.ok;
    },
  );
}

function create(session: Session, guests: readonly ProtectedGuest[]): Promise<ExitCode> {
  const { io } = session.invocation;
  return forEachGuest(
    session,
    guests,
    async (guest) => ({ container: guest.name, volid: await backUpNow(session, guest) }),
    (made) => {
      // A terminal has already shown each result.
      printResult(io, {
        json: made,
        text: io.tty ? [] : made.map(({ container, volid }) => `${container}: ${volid}`),
      });
      return EXIT.ok;
    },
  );
}

function list(session: Session, guests: readonly ProtectedGuest[], all: boolean): Promise<ExitCode> {
  const { io } = session.invocation;
  const now = session.runtime.clock.now();
  const rowsOf = async (guest: ProtectedGuest): Promise<BackupRow[]> => {
    const { backups, current, macs } = await listGuestBackups(session, guest, { despiteOutage: true, all });
    const rules = { guest, current, macs };
    const choice = chooseBackup(backups, { ...rules, now });
    return backups.map((b) => backupRow(b, rules, choice));
  };
  return forEachGuest(session, guests, rowsOf, (results) => {
    const rows = results.flat();
    const shown = all ? rows : recentRows(rows, (row) => row.use || row.protected);
    io.out(session.args.json ? toJson(rows) : backupTable(shown, now, io.columns));
    if (!session.args.json && shown.length < rows.length)
      printOut(io, `Showing ${shown.length} of ${rows.length} backups. Add --all to show the older ones.`);
    return EXIT.ok;
  });
}

interface Pruned {
  readonly rows: readonly PruneRow[];
  readonly removed: readonly string[];
  readonly failures: readonly string[];
}

function prune(
  session: Session,
  named: boolean,
  guests: readonly ProtectedGuest[],
  { all, dryRun }: BackupArgs,
): Promise<ExitCode> {
  const without = guests.filter((c) => c.backup.keep === null).map((c) => c.name);
  if (without.length > 0 && (named || without.length === guests.length))
    throw new InputError(`nothing was pruned because backup.keep is not set for ${without.join(', ')}`, {
      hint: 'add backup: { keep: 3 } or { keep: { last: 3, daily: 7, weekly: 4 } }',
    });
  const pruneGuest = async (guest: ProtectedGuest): Promise<Pruned> => {
    const { keep } = guest.backup;
    const found = await listGuestBackups(session, guest, { all, own: true });
    const entries = keep === null ? [] : planPrune(session, guest, found, { keep, all });
    const result = dryRun ? { removed: [], failures: [] } : await pruneNow(session, guest, found, entries);
    return { ...result, rows: entries.map((entry) => pruneRow(guest.name, entry)) };
  };
  const withRetention = guests.filter(({ name }) => !without.includes(name));
  return forEachGuest(session, withRetention, pruneGuest, (results) =>
    printPruned(session.invocation, results, dryRun),
  );
}

/** Throws FailedError if a backup could not be removed. */
function printPruned({ io }: Invocation, results: readonly Pruned[], dryRun: boolean): ExitCode {
  const rows = results.flatMap((result) => result.rows);
  const removed = results.flatMap((result) => result.removed);
  const failures = results.flatMap((result) => result.failures);
  const marked = rows.filter((r) => r.remove);
  const sum = formatSize(marked.reduce((total, r) => total + r.size, 0));
  if (io.json === true) io.out(toJson(rows.map((r) => ({ ...r, removed: removed.includes(r.volid) }))));
  else {
    const shown = recentRows(rows, (row) => row.remove);
    io.out(pruneTable(shown, io.columns));
    if (shown.length < rows.length) printOut(io, `${rows.length - shown.length} older backups are kept too.`);
    io.out(
      dryRun
        ? `would remove ${marked.length} of ${rows.length} backups, ${sum}`
        : `removed ${removed.length} of ${rows.length} backups`,
    );
    for (const line of protectedLines(rows)) printOut(io, line);
  }
  if (failures.length > 0)
    throw new FailedError(
      `${failures.length} of ${marked.length} backups could not be removed: ${failures.join('; ')}`,
    );
  return dryRun && marked.length > 0 ? EXIT.unhealthy : EXIT.ok;
}
