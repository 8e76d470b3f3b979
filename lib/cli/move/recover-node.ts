/** `failover --node`: finds the guests that are down on a node. The last of two nodes regains quorum first. */

import { interruptedFailovers, resumeStoppedMoves } from '../../act/run/await-starts.ts';
import { findGuestsDownOn } from '../../act/run/request.ts';
import { hostBootTime } from '../../act/two-nodes/marker-rule.ts';
import { resolveNodeKey } from '../../decide/brakes/begin-suspension.ts';
import { hasRebooted } from '../../decide/two-nodes/lone-node.ts';
import { parseNodeKey } from '../../model/cluster/node-key.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { InconclusiveError, type ExitCode } from '../../util/errors.ts';
import type { Session } from '../session.ts';
import { printErr, printOut, printWarnings } from '../terminal/print.ts';
import {
  confirmAlone,
  confirmWithoutWitness,
  refuseOnOutdatedNode,
  startsAfterLowering,
} from './confirm-alone.ts';
import { printNothingDown, withSharedSession, type Failover } from './failover-arguments.ts';
import { moveSeveral } from './move-several.ts';
import { checkPlan, executePlan } from './saved-plans.ts';

export interface NodeRecovery {
  /** The key of the failed node. */
  readonly node: string;
  /** Interrupted failovers from that node, which are completed too. */
  readonly resumed: readonly Operation[];
}

type MoveAll = (
  session: Session,
  args: Failover,
  guests: readonly ProtectedGuest[],
  recovery: NodeRecovery,
) => Promise<ExitCode>;

export async function recoverNode(
  session: Session,
  args: Failover,
  node: string,
  moveAll: MoveAll,
): Promise<ExitCode> {
  if (session.isolation === null) await refuseOnOutdatedNode(session);
  const place = resolveNodeKey(session.inventory, session.state.read(), node);
  const plan = args.plan === undefined ? null : ({ ...args, plan: args.plan, command: 'failover' } as const);
  const move = (on: Session, agreed: Failover, resumed: readonly Operation[] = []): Promise<ExitCode> =>
    plan === null ? moveGuestsOf(on, agreed, { node: place, resumed }, moveAll) : executePlan(on, plan);
  if (session.isolation === null) return move(session, args);
  // This node must regain quorum first, or end its boot hold. A stale plan must leave both as they are.
  if (plan !== null) await checkPlan(session, plan);
  const hasBooted = await hasBootedAlone(session);
  const isHeld = session.isolation === 'no-witness';
  if (isHeld) await confirmWithoutWitness(session, place, args);
  const confirmed = isHeld ? args : { ...args, confirmOff: place };
  const isAgreed = !isHeld && (await confirmAlone(session, place, args));
  if (args.dryRun) return move(session, args);
  const code = await withSharedSession(session, args, async (shared) => {
    await resumeStoppedMoves(shared);
    const resumed = hasBooted ? await interruptedFailovers(shared, place) : [];
    return move(shared, { ...confirmed, yes: args.yes || isAgreed }, resumed);
  });
  for (const line of await startsAfterLowering(session, hasBooted))
    (args.json ? printErr : printOut)(session.invocation.io, line);
  return code;
}

export async function hasBootedAlone({ state, runtime }: Session): Promise<boolean> {
  return hasRebooted(state.read(), await hostBootTime(runtime));
}

async function moveGuestsOf(
  session: Session,
  args: Failover,
  { node: place, resumed }: NodeRecovery,
  moveAll: MoveAll,
): Promise<ExitCode> {
  const { guests: down, skipped, doubt } = await findGuestsDownOn(session, parseNodeKey(place));
  printWarnings(session.invocation.io, skipped);
  const guests = down.filter(({ name }) => resumed.every(({ container }) => container !== name));
  if (guests.length > 0) return moveAll(session, args, guests, { node: place, resumed });
  if (resumed.length === 0 && doubt !== null)
    throw new InconclusiveError(`cannot determine which guests are down on ${place}: ${doubt}`, {
      hint: 'run `proxwarden doctor` to find the cause',
    });
  return resumed.length > 0
    ? moveSeveral(session, { decisions: [], resumed }, args)
    : printNothingDown(session, place, skipped);
}
