/** `proxwarden failback`: moves guests back to their home nodes. */
import { decideFailback, decideFailbacks } from '../../act/run/request.ts';
import { printOut } from '../terminal/print.ts';
import type { Invocation } from '../command.ts';
import { moveGuest, type MoveArgs } from '../move/move.ts';
import { moveSeveral } from '../move/move-several.ts';
import { refuseBusy } from '../../act/operation/running.ts';
import { UsageError } from '../arguments/usage-errors.ts';
import { requireGuest, openSession, type Session } from '../session.ts';
import { EXIT, type ExitCode } from '../../util/errors.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { toJson } from '../../tell/formats/json.ts';
import { listed } from '../../util/text.ts';
import type { CommonArgs } from '../directories.ts';

interface FailbackArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly names: readonly string[];
}

export async function runFailback(args: FailbackArgs, invocation: Invocation): Promise<ExitCode> {
  const session = await openSession(args, invocation, { steps: true });
  try {
    const guests = [...new Set(args.names)].map((name) => requireGuest(session.inventory, name));
    const [guest, second] = guests;
    if (guest === undefined) throw new UsageError('missing argument; usage: proxwarden failback NAME');
    if (second !== undefined) return await several(session, guests, args);
    refuseBusy(session, guest);
    const { decision, home, current } = await decideFailback(session, guest);
    if (decision !== null) return await moveGuest(session, { guest, decision }, args);
    await session.reporter.end();
    printOut(
      invocation.io,
      args.json
        ? toJson({ container: guest.name, home: home.node, current, moved: false })
        : `${guest.name} is already on its home node ${home.node}`,
    );
    return EXIT.ok;
  } finally {
    await session.close();
  }
}

async function several(
  session: Session,
  guests: readonly ProtectedGuest[],
  args: MoveArgs,
): Promise<ExitCode> {
  const { atHome, decisions } = await decideFailbacks(session, guests);
  const { io } = session.invocation;
  if (atHome.length > 0 && !args.json) printOut(io, `already on the home node: ${listed(atHome)}`);
  if (decisions.length > 0) return moveSeveral(session, { decisions }, args);
  await session.reporter.end();
  if (args.json) io.out(toJson({ operations: [], left: [] }));
  return EXIT.ok;
}
