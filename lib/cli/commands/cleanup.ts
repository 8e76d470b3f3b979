/** `proxwarden cleanup`: deletes retired copies after a confirmation. */
import { copyName } from '../../decide/copies/names.ts';
import { deleteSupersededCopies, planManualCleanup } from '../../act/original/cleanup.ts';
import { terminalPrompter } from '../terminal/prompt.ts';
import type { Invocation } from '../command.ts';
import { refuseBusy } from '../../act/operation/running.ts';
import { printOut } from '../terminal/print.ts';
import { requireGuest, openSession } from '../session.ts';
import { removableEntries } from '../../decide/leftovers/cleanup.ts';
import { BlockedError, EXIT, FailedError, InputError, type ExitCode } from '../../util/errors.ts';
import { cleanupRows, cleanupText } from '../../tell/views/cleanup.ts';
import { toJson } from '../../tell/formats/json.ts';
import type { CommonArgs } from '../directories.ts';

interface CleanupArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly name: string;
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
    const plan = await planManualCleanup(session, guest);
    const rows = cleanupRows(plan, args.vmid ?? []);
    const going = removableEntries(plan).filter((e) => rows.some((r) => r.remove && r.vmid === e.old.vmid));
    await session.reporter.end();
    const text = cleanupText(plan, rows, io.columns);
    if (!args.json) printOut(io, text);
    const done = (removed: readonly string[]): void => {
      if (args.json)
        io.out(
          toJson({
            gates: plan.gates,
            copies: rows.map((r) => ({ ...r, removed: removed.includes(r.copy) })),
          }),
        );
    };
    const stuck = plan.gates.find((g) => !g.ok);
    if (going.length === 0) {
      done([]);
      if (rows.length === 0 && !args.json) printOut(io, `${guest.name}: no old copies to delete`);
      if (rows.length === 0) return EXIT.ok;
      throw new BlockedError(
        `cannot delete any copy of ${guest.name}: ${stuck?.evidence ?? rows[0]?.why ?? ''}`,
        {
          hint: stuck?.flip ?? undefined,
        },
      );
    }
    const names = going.map(({ old }) => copyName(old, guest.cluster)).join(', ');
    if (args.dryRun) {
      done([]);
      if (!args.json) printOut(io, `would delete ${names}`);
      return EXIT.unhealthy;
    }
    await confirm(guest.name, args.yes, invocation);
    const { removed, failures } = await deleteSupersededCopies(session, guest, going);
    await session.reporter.end();
    done(removed);
    if (failures.length > 0)
      throw new FailedError(
        `${failures.length} of ${going.length} copies of ${guest.name} could not be deleted: ${failures.join('; ')}`,
      );
    if (!args.json) printOut(io, `deleted ${names}`);
    return EXIT.ok;
  } finally {
    await session.close();
  }
}

async function confirm(name: string, yes: string | undefined, { signal }: Invocation): Promise<void> {
  if (yes !== undefined) return;
  if (!process.stdin.isTTY || !process.stderr.isTTY)
    throw new InputError(`deleting copies requires confirmation; add --yes ${name}`);
  const asker = terminalPrompter(process.stdin, process.stderr, signal);
  const typed = await asker.ask(`This cannot be undone. Enter the guest's name to delete these copies:`);
  if (typed !== name) throw new InputError(`the name does not match ${name}; nothing was deleted`);
}
