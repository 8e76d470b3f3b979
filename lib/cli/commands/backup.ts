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
import { guestsOfThisInstance } from '../instances.ts';
import { requireGuest, withSession, type Session } from '../session.ts';
import { printOut, printOutcome } from '../terminal/print.ts';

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
    if (action === 'create') return create(session, own(), args.dryRun);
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
    printOut(
      invocation.io,
      args.dryRun ? `would ${action} ${args.volid}` : `${args.volid} is now ${action}ed`,
    );
    return EXIT.ok;
  });
}

async function create(session: Session, guests: readonly ProtectedGuest[], dryRun: boolean) {
  const made: { container: string; volid: string }[] = [];
  for (const guest of guests) {
    if (dryRun) printOut(session.invocation.io, await describeBackup(session, guest));
    else made.push({ container: guest.name, volid: await backUpNow(session, guest) });
  }
  await session.reporter.end();
  if (session.args.json) session.invocation.io.out(toJson(made));
  else for (const { container, volid } of made) printOutcome(session.invocation.io, `${container}: ${volid}`);
  return EXIT.ok;
}

async function list(session: Session, guests: readonly ProtectedGuest[], all: boolean) {
  const now = session.runtime.clock.now();
  const rows: BackupRow[] = [];
  for (const guest of guests) {
    const { backups, current, macs } = await listGuestBackups(session, guest, { despiteOutage: true, all });
    const rules = { guest, current, macs };
    const choice = chooseBackup(backups, { ...rules, now });
    rows.push(...backups.map((b) => backupRow(b, rules, choice)));
  }
  const { io } = session.invocation;
  const shown = all ? rows : recentRows(rows, (row) => row.use || row.protected);
  await session.reporter.end();
  io.out(session.args.json ? toJson(rows) : backupTable(shown, now, io.columns));
  if (!session.args.json && shown.length < rows.length)
    printOut(io, `Showing ${shown.length} of ${rows.length} backups. Add --all to show the older ones.`);
  return EXIT.ok;
}

async function prune(
  session: Session,
  named: boolean,
  guests: readonly ProtectedGuest[],
  { all, dryRun, json }: { all: boolean; dryRun: boolean; json: boolean },
): Promise<ExitCode> {
  const without = guests.filter((c) => c.backup.keep === null).map((c) => c.name);
  if (without.length > 0 && (named || without.length === guests.length))
    throw new InputError(`nothing was pruned because backup.keep is not set for ${without.join(', ')}`, {
      hint: 'add backup: { keep: 3 } or { keep: { last: 3, daily: 7, weekly: 4 } }',
    });
  const { io } = session.invocation;
  const rows: PruneRow[] = [];
  const removed: string[] = [];
  const failures: string[] = [];
  for (const guest of guests) {
    const { keep } = guest.backup;
    if (keep === null) continue;
    const found = await listGuestBackups(session, guest, { all, own: true });
    const entries = planPrune(session, guest, found, { keep, all });
    rows.push(...entries.map((entry) => pruneRow(guest.name, entry)));
    if (dryRun) continue;
    const result = await pruneNow(session, guest, found, entries);
    removed.push(...result.removed);
    failures.push(...result.failures);
  }
  await session.reporter.end();
  const marked = rows.filter((r) => r.remove);
  const sum = formatSize(marked.reduce((total, r) => total + r.size, 0));
  if (json) io.out(toJson(rows.map((r) => ({ ...r, removed: removed.includes(r.volid) }))));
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
