/** `proxwarden cleanup`: deletes retired copies and releases kept archives, after a confirmation. */
import { findKeptArchives } from '../../act/backup/kept-archives.ts';
import { cleanupSummary, deleteSupersededCopies, observeForCleanup } from '../../act/original/cleanup.ts';
import { prompterFor } from '../terminal/prompt.ts';
import type { Invocation } from '../command.ts';
import { refuseBusy } from '../../act/operation/running.ts';
import { printOut } from '../terminal/print.ts';
import { requireGuest, openSession } from '../session.ts';
import { cleanupPlan, removableEntries } from '../../decide/leftovers/cleanup.ts';
import { BlockedError, EXIT, FailedError, InputError, type ExitCode } from '../../util/errors.ts';
import { cleanupRows, cleanupText } from '../../tell/views/cleanup.ts';
import { toJson } from '../../tell/formats/json.ts';
import type { CommonArgs } from '../directories.ts';
import { recordedArchives } from '../../model/copies/kept-archive.ts';
import { nodesWithStorage } from '../../observe/backups/backups.ts';

interface CleanupArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly name: string;
  readonly now: boolean;
  readonly vmid: readonly number[] | undefined;
  readonly yes: string | undefined;
}

export async function runCleanup(args: CleanupArgs, invocation: Invocation): Promise<ExitCode> {
  const { io } = invocation;
  const session = await openSession(args, invocation, { steps: true });
  try {
    const guest = requireGuest(session.inventory, args.name);
    if (args.yes !== undefined && args.yes !== guest.name)
      throw new InputError(`--yes ${args.yes} does not match the guest's name, ${guest.name}`);
    refuseBusy(session, guest);
    const wait = args.now ? { afterMs: 0 } : {};
    const seen = await observeForCleanup(session, guest);
    const plan = cleanupPlan({ ...seen, ...wait });
    const rows = cleanupRows(plan, args.vmid ?? []);
    const going = removableEntries(plan).filter((e) => rows.some((r) => r.remove && r.vmid === e.old.vmid));
    const stuck = plan.gates.find((g) => !g.ok);
    const view = seen.observation.clusters[guest.cluster];
    const kept = await findKeptArchives(session, guest, (storage) =>
      view === undefined ? [] : nodesWithStorage(view, storage).nodes,
    );
    // An archive stands for the original, so the same preconditions and the same vmid apply.
    const archives = stuck === undefined && (args.vmid?.includes(guest.vmid) ?? true) ? kept : [];
    await session.reporter.end();
    if (!args.json) printOut(io, cleanupText(plan, rows, io.columns, archives));
    const done = (removed: readonly string[]): void => {
      const left = recordedArchives(session.state.read(), guest.name);
      if (args.json)
        io.out(
          toJson({
            gates: plan.gates,
            copies: rows.map((r) => ({ ...r, removed: removed.includes(r.copy) })),
            archives: kept.map(({ volid }) => ({
              volid,
              release: archives.length > 0,
              released: !left.includes(volid),
            })),
          }),
        );
    };
    if (going.length + archives.length === 0) {
      done([]);
      const isClean = rows.length === 0 && (kept.length === 0 || stuck === undefined);
      if (isClean && !args.json) printOut(io, `${guest.name}: no old copies to delete`);
      if (isClean) return EXIT.ok;
      throw new BlockedError(
        `cannot ${rows.length === 0 ? 'release the kept archive' : 'delete any copy'} of ${guest.name}: ${stuck?.evidence ?? rows[0]?.why ?? ''}`,
        { hint: stuck?.flip ?? undefined },
      );
    }
    if (args.dryRun) {
      done([]);
      if (!args.json) printOut(io, `would ${cleanupSummary(guest, going, archives)}`);
      return EXIT.unhealthy;
    }
    await confirm(guest.name, args.yes, invocation);
    const { removed, failures } = await deleteSupersededCopies(session, guest, going, {
      reason: `requested manually${args.now ? ', without the seven-day wait' : ''}`,
      plan: async (context) => cleanupPlan({ ...(await observeForCleanup(context, guest)), ...wait }),
      archives,
    });
    await session.reporter.end();
    done(removed);
    if (failures.length > 0)
      throw new FailedError(`the cleanup of ${guest.name} is incomplete: ${failures.join('; ')}`);
    if (!args.json) printOut(io, cleanupSummary(guest, going, archives, ['deleted', 'released']));
    return EXIT.ok;
  } finally {
    await session.close();
  }
}

async function confirm(name: string, yes: string | undefined, invocation: Invocation): Promise<void> {
  if (yes !== undefined) return;
  const asker = prompterFor(invocation);
  if (asker === null) throw new InputError(`deleting copies requires confirmation; add --yes ${name}`);
  const typed = await asker.ask(`This cannot be undone. Enter the guest's name to delete these copies:`);
  if (typed !== name) throw new InputError(`the name does not match ${name}; nothing was deleted`);
}
