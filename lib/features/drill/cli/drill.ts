/** `proxwarden drill`: runs test restores, and prints their results. */
import { clearDrills } from '../../../act/drill/clear.ts';
import { planDrill, type DrillWish } from '../../../act/drill/plan.ts';
import { drillSeries } from '../../../act/drill/series.ts';
import type { Invocation } from '../../../cli/command.ts';
import { show, showOutcome, warn } from '../../../cli/print.ts';
import { containerNamed, openSession, type Session } from '../../../cli/session.ts';
import { durationOf, endOf } from '../../../cli/until.ts';
import { oldestFirst } from '../../../decide/drill/due.ts';
import { drillText } from '../../../decide/drill/verdict.ts';
import { EXIT, InputError, type ExitCode } from '../../../errors.ts';
import { ctOrVm } from '../../../model/guest-kind.ts';
import type { Container } from '../../../model/inventory.ts';
import { readDrilled } from '../../../state/drilled.ts';
import { toJson } from '../../../tell/json.ts';
import { formatAgo } from '../../../units.ts';
import type { CommonArgs } from '../../../cli/folders.ts';

interface DrillArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly names: readonly string[];
  readonly all: boolean;
  readonly for: string | undefined;
  readonly on: string | undefined;
  readonly backup: string | undefined;
  readonly keep: string | undefined;
}

export async function runDrill(args: DrillArgs, invocation: Invocation): Promise<ExitCode> {
  const { io, runtime } = invocation;
  const now = runtime.clock.now();
  const until = endOf({ for: args.for }, now);
  const keepMs = args.keep === undefined ? 0 : durationOf('--keep', args.keep);
  const session = await openSession(args, invocation, { steps: true });
  try {
    const containers = chosen(session, args);
    if (args.dryRun) {
      for (const one of containers) io.out(await preview(session, one, { ...args, keepMs }));
      return EXIT.unhealthy;
    }
    await clearDrills(session);
    const { tested, problems, left } = await drillSeries(session, containers, { ...args, until, keepMs });
    // A single problem is reported in the usual way.
    const [only] = problems;
    if (only !== undefined && containers.length === 1) throw only.error;
    await session.teller.end();
    const said = tested.map(({ container, result }) => ({
      container,
      ...result,
      text: drillText(result, runtime.clock.now()),
    }));
    if (args.json) io.out(toJson(said));
    // With several problems, a thrown error would leave only the last one on the screen.
    else
      for (const { container, text } of said)
        (said.length > 1 ? show : showOutcome)(io, `${container}: ${text}`);
    warn(io, [
      ...problems.map(({ error: { message, hint } }) =>
        hint === undefined ? message : `${message} → ${hint}`,
      ),
      ...(left.length === 0 ? [] : [`not tested this time: ${left.join(', ')}`]),
    ]);
    if (said.some(({ failure }) => failure !== null)) return EXIT.failed;
    // Some containers can never be tested, and with an error code every night would end badly.
    return args.all ? EXIT.ok : (only?.error.exitCode ?? EXIT.ok);
  } finally {
    await session.close();
  }
}

/** Throws InputError when nobody is named, or when several are named but only one is allowed. */
function chosen(
  { inventory, state }: Session,
  {
    names,
    all,
    backup,
    keep,
  }: {
    readonly names: readonly string[];
    readonly all: boolean;
    readonly backup?: string | undefined;
    readonly keep?: string | undefined;
  },
): Container[] {
  if (all === names.length > 0)
    throw new InputError(all ? "names and --all don't go together" : 'which guest? Name it, or say --all');
  if (!all && new Set(names).size === 1) return [containerNamed(inventory, names[0] ?? '')];
  if (backup !== undefined || keep !== undefined)
    throw new InputError(`${backup === undefined ? '--keep' : '--backup'} goes with one name`);
  if (!all) return [...new Set(names)].map((name) => containerNamed(inventory, name));
  const own = Object.values(inventory.containers).filter(({ mode }) => mode === 'protect');
  return oldestFirst(own, readDrilled(state.dir));
}

async function preview(session: Session, container: Container, wish: DrillWish): Promise<string> {
  const { backup, copy, volid, standby } = await planDrill(session, container, wish);
  const from = `${volid}, the backup of ${formatAgo(backup.at, session.runtime.clock.now())}`;
  return standby === undefined
    ? `would restore ${from}, on ${copy.node} as ${ctOrVm(copy)} without a network, start it, and delete it again`
    : `would start the standby ${ctOrVm(copy)} on ${copy.node}, which holds ${from}, without a network, and stop it again`;
}
