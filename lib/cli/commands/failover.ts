/** `proxwarden failover`: moves guests on request, executes a plan, or resumes an operation. */

import { takeOverOperation } from '../../act/failover/execute.ts';
import { hostBootTime } from '../../act/fence/marker-rule.ts';
import { refuseBusyMove } from '../../act/operation/own-backup.ts';
import { resumeStoppedMoves } from '../../act/run/await-starts.ts';
import { decideRequest, decideRequests, findGuestsDownOn } from '../../act/run/request.ts';
import { resolveNodeKey } from '../../decide/begin-suspension.ts';
import { parseTarget } from '../../decide/copies/clusters-and-vmids.ts';
import { hasRebooted } from '../../decide/lone-node.ts';
import { parseNodeKey } from '../../model/cluster/node-key.ts';
import type { FailoverRequest } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { EXIT, InputError, type ExitCode } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import { parseDuration } from '../../util/units.ts';
import { UsageError } from '../arguments/usage-errors.ts';
import type { Invocation } from '../command.ts';
import type { CommonArgs } from '../directories.ts';
import { confirmAlone, refuseOnOutdatedNode, startsAfterLowering } from '../move/confirm-alone.ts';
import { decideWithConfirmation, type ConfirmArgs } from '../move/confirm-off.ts';
import { moveSeveral } from '../move/move-several.ts';
import { finishAndPrint, moveGuest, type MoveArgs } from '../move/move.ts';
import { executePlan, saveDryRunPlan } from '../move/saved-plans.ts';
import { brokenInventoryText } from '../open-inventory.ts';
import { requireGuest } from '../select-guests.ts';
import { withSession, type Session } from '../session.ts';
import { printErr, printOut, printWarnings, printResult } from '../terminal/print.ts';
import { requesterOf, type RequesterArgs } from '../user-name.ts';

interface FailoverArgs extends CommonArgs, RequesterArgs {
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly names: readonly string[];
  readonly node: string | undefined;
  readonly to: string | undefined;
  readonly planned: boolean | undefined;
  readonly plan: string | undefined;
  readonly resume: string | undefined;
  readonly backup: string | undefined;
  readonly acceptDataLoss: string | undefined;
  /** The same value, under the name that FOR_ONE uses. */
  readonly 'accept-data-loss': string | undefined;
  readonly despitePause: boolean;
  readonly approveSettings?: string | undefined;
  readonly confirmOff: string | undefined;
  readonly despitePower: boolean;
}

export async function runFailover(args: FailoverArgs, invocation: Invocation): Promise<ExitCode> {
  const names = [...new Set(args.names)];
  const [name, second] = names;
  if (name === undefined && args.node === undefined)
    throw new UsageError('missing argument; usage: proxwarden failover NAME, or --node NODE');
  if (name !== undefined && args.node !== undefined)
    throw new InputError(
      '--node selects all guests that are down on that node, so it cannot be combined with guest names',
    );
  const singleGuestFlag = FOR_ONE.find((flag) => args[flag] !== undefined);
  if (second !== undefined && singleGuestFlag !== undefined)
    throw new InputError(`--${singleGuestFlag} applies to a single guest, but you named ${listed(names)}`);
  const options = {
    steps: true,
    requestedBy: requesterOf(args, invocation.runtime.env),
    // A guest that is down must not wait until the inventory is fixed.
    despiteBroken: args.planned !== true,
    despiteIsolation: args.node !== undefined && args.plan === undefined,
  };
  return withSession(args, invocation, options, async (session) => {
    if (session.broken !== null) printWarnings(invocation.io, [brokenInventoryText(session.broken)]);
    const confirmOff =
      args.confirmOff === undefined
        ? null
        : resolveNodeKey(session.inventory, session.state.read(), args.confirmOff);
    const confirming = { ...args, confirmOff };
    if (args.plan !== undefined)
      return executePlan(session, { ...confirming, names, plan: args.plan, command: 'failover' });
    if (args.node !== undefined && session.isolation !== null) {
      const place = resolveNodeKey(session.inventory, session.state.read(), args.node);
      const hasBooted = hasRebooted(session.state.read(), await hostBootTime(session.runtime));
      const isAgreed = await confirmAlone(session, place, confirming);
      if (!args.dryRun) {
        const code = await withSession(
          args,
          invocation,
          { ...options, despiteIsolation: false, quiet: true },
          async (shared) => {
            await resumeStoppedMoves(shared);
            return several(shared, names, { ...confirming, confirmOff: place, yes: args.yes || isAgreed });
          },
        );
        for (const line of await startsAfterLowering(session, hasBooted))
          (args.json ? printErr : printOut)(invocation.io, line);
        return code;
      }
    } else if (args.node !== undefined) await refuseOnOutdatedNode(session);
    if (name === undefined || second !== undefined) return several(session, names, confirming);
    const guest = requireGuest(session.inventory, name);
    if (args.resume !== undefined) {
      const op = session.operations.load(args.resume);
      if (op.container !== guest.name)
        throw new InputError(`${op.id} is an operation of ${op.container}, not of ${guest.name}`);
      if (op.status !== 'running') throw new InputError(`${op.id} has already ended (${op.status})`);
      if (args.dryRun) {
        printResult(invocation.io, {
          json: { operation: op.id, dryRun: true },
          text: `would resume ${op.id}`,
        });
        return EXIT.unhealthy;
      }
      await takeOverOperation(session, op);
      return finishAndPrint(session, op, args.json);
    }
    refuseBusyMove(session, name, { isPlanned: args.planned === true });
    const request = requestOf(args, guest);
    const {
      decisions: [decision],
      confirms,
    } = await decideWithConfirmation(session, confirming, async (context, assumedOff) => [
      await decideRequest(context, guest, request, assumedOff),
    ]);
    if (decision === undefined) throw new Error('bug: a request has no decision');
    const plan = args.dryRun ? saveDryRunPlan(session, [decision], [request], { confirms }) : null;
    return moveGuest(session, { guest, decision, plan }, args);
  });
}

/** Flags that apply only to a single guest. */
export const FOR_ONE = ['resume', 'backup', 'accept-data-loss'] as const;

async function several(
  session: Session,
  names: readonly string[],
  args: Wish & MoveArgs & ConfirmArgs & { readonly node?: string | undefined },
): Promise<ExitCode> {
  const { inventory, state } = session;
  const place = args.node === undefined ? null : resolveNodeKey(inventory, state.read(), args.node);
  const { guests, skipped } =
    place === null
      ? { guests: names.map((name) => requireGuest(inventory, name)), skipped: [] }
      : await findGuestsDownOn(session, parseNodeKey(place));
  printWarnings(session.invocation.io, skipped);
  if (guests.length > 0) {
    const wishes = guests.map((guest) => [guest, requestOf(args, guest)] as const);
    const { decisions, isAgreed, confirms } = await decideWithConfirmation(
      session,
      args,
      (context, assumedOff) => decideRequests(context, wishes, assumedOff),
    );
    const requests = wishes.map(([, request]) => request);
    // No plan can be executed without quorum.
    const plan =
      args.dryRun && session.isolation === null
        ? saveDryRunPlan(session, decisions, requests, { confirms, node: place ?? undefined })
        : null;
    return moveSeveral(session, { decisions, plan, requests }, { ...args, yes: args.yes || isAgreed });
  }
  await session.reporter.end();
  const said = `nothing to fail over: no ${skipped.length > 0 ? 'other' : 'protected'} guest is down on ${place ?? ''}`;
  printResult(session.invocation.io, { json: { operations: [], left: [] }, text: said });
  return EXIT.ok;
}

interface Wish {
  readonly to?: string | undefined;
  readonly planned?: boolean | undefined;
  readonly backup?: string | undefined;
  readonly acceptDataLoss?: string | undefined;
  readonly despitePause?: boolean | undefined;
  readonly approveSettings?: string | undefined;
}

function requestOf(args: Wish, guest: ProtectedGuest): FailoverRequest {
  if (args.acceptDataLoss !== undefined && args.backup === undefined)
    throw new InputError('--accept-data-loss requires --backup VOLID');
  return {
    container: guest.name,
    mode: args.planned === true ? 'planned' : 'by-hand',
    to: args.to === undefined ? undefined : parseTarget(guest, args.to),
    despitePause: args.despitePause,
    approveSettings: args.approveSettings,
    backup:
      args.backup === undefined
        ? undefined
        : {
            volid: args.backup,
            acceptAgeMs: args.acceptDataLoss === undefined ? 0 : ageOf(args.acceptDataLoss),
          },
  };
}

function ageOf(text: string): number {
  try {
    return parseDuration(text);
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new InputError(`--accept-data-loss ${text} ${error.message}`, { hint: error.hint });
  }
}
