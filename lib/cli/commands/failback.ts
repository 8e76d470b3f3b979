/** `proxwarden failback`: moves guests back to their home nodes. */
import { decideFailback, decideFailbacks } from '../../act/run/request.ts';
import { show } from '../print.ts';
import type { Invocation } from '../command.ts';
import { move, type MoveArgs } from '../move.ts';
import { moveSeveral } from '../move-several.ts';
import { refuseBusy } from '../../act/operation/running.ts';
import { UsageError } from '../usage.ts';
import { containerNamed, openSession, type Session } from '../session.ts';
import { EXIT, type ExitCode } from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import { toJson } from '../../tell/json.ts';
import { listed } from '../../text.ts';
import type { CommonArgs } from '../folders.ts';

interface FailbackArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly names: readonly string[];
}

export async function runFailback(args: FailbackArgs, invocation: Invocation): Promise<ExitCode> {
  const session = await openSession(args, invocation, { steps: true });
  try {
    const containers = [...new Set(args.names)].map((name) => containerNamed(session.inventory, name));
    const [container, second] = containers;
    if (container === undefined) throw new UsageError('something is missing: proxwarden failback NAME');
    if (second !== undefined) return await several(session, containers, args);
    refuseBusy(session, container);
    const { decision, home, current } = await decideFailback(session, container);
    if (decision !== null) return await move(session, { container, decision }, args);
    await session.teller.end();
    show(
      invocation.io,
      args.json
        ? toJson({ container: container.name, home: home.node, current, moved: false })
        : `${container.name} is at home: ${current}`,
    );
    return EXIT.ok;
  } finally {
    await session.close();
  }
}

async function several(
  session: Session,
  containers: readonly Container[],
  args: MoveArgs,
): Promise<ExitCode> {
  const { atHome, decisions } = await decideFailbacks(session, containers);
  const { io } = session.invocation;
  if (atHome.length > 0 && !args.json) show(io, `at home already: ${listed(atHome)}`);
  if (decisions.length > 0) return moveSeveral(session, { decisions }, args);
  await session.teller.end();
  if (args.json) io.out(toJson({ operations: [], left: [] }));
  return EXIT.ok;
}
