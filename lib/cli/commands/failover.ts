/** `proxwarden failover`: moves guests on request, executes a plan, or resumes an operation. */
import { decideRequest, decideRequests, findDownOn } from '../../act/run/request.ts';
import type { Invocation } from '../command.ts';
import { decideWithConfirmation, type ConfirmArgs } from '../confirm-off.ts';
import { finish, move, type MoveArgs } from '../move.ts';
import { moveSeveral } from '../move-several.ts';
import { fromPlan, planOf } from '../planned.ts';
import { show } from '../print.ts';
import { UsageError } from '../usage.ts';
import { refuseBusy } from '../../act/operation/running.ts';
import { takeOverWhenFree } from '../handover.ts';
import { containerNamed, openSession, type Session } from '../session.ts';
import type { Request } from '../../model/decision.ts';
import { targetNamed } from '../../decide/copies/clusters-and-vmids.ts';
import { EXIT, InputError, type ExitCode } from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import { nodeAt } from '../../model/node.ts';
import { nodeNamed } from '../../decide/brake-begin.ts';
import { toJson } from '../../tell/json.ts';
import { listed } from '../../text.ts';
import { parseDuration } from '../../units.ts';
import type { CommonArgs } from '../folders.ts';

interface FailoverArgs extends CommonArgs {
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
  readonly confirmOff: string | undefined;
  readonly despitePower: boolean;
}

export async function runFailover(args: FailoverArgs, invocation: Invocation): Promise<ExitCode> {
  const names = [...new Set(args.names)];
  const [name, second] = names;
  if (name === undefined && args.node === undefined)
    throw new UsageError('something is missing: proxwarden failover NAME, or --node NODE');
  if (name !== undefined && args.node !== undefined)
    throw new InputError('--node NODE stands for all that is down there: leave the names out');
  const one = FOR_ONE.find((flag) => args[flag] !== undefined);
  if (second !== undefined && one !== undefined)
    throw new InputError(`--${one} is for one guest, and you have named ${listed(names)}`);
  if (args.confirmOff !== undefined && args.dryRun)
    throw new InputError('--confirm-off records a confirmation, so it cannot be combined with --dry-run');
  const session = await openSession(args, invocation, {
    steps: true,
    // A run that uses the last valid inventory has handed this operation over.
    despiteBroken: args.resume !== undefined,
  });
  try {
    const confirmOff =
      args.confirmOff === undefined
        ? null
        : nodeNamed(session.inventory, session.state.read(), args.confirmOff);
    const confirming = { ...args, confirmOff };
    if (name === undefined || second !== undefined) return await several(session, names, confirming);
    const container = containerNamed(session.inventory, name);
    if (args.resume !== undefined) {
      const op = session.operations.load(args.resume);
      if (op.container !== container.name)
        throw new InputError(`${op.id} is an operation of ${op.container}, not of ${container.name}`);
      if (op.status !== 'running') throw new InputError(`${op.id} has ended: ${op.status}`);
      await takeOverWhenFree(session, op);
      return await finish(session, op, args.json);
    }
    refuseBusy(session, container);
    if (args.plan !== undefined) {
      const [decision] = await fromPlan(session, args.plan, [container], args);
      if (decision === undefined) throw new Error('bug: a plan says nothing of its container');
      return await move(session, { container, decision }, args);
    }
    const request = requestOf(args, container);
    const {
      decisions: [decision],
    } = await decideWithConfirmation(session, confirming, async () => [
      await decideRequest(session, container, request),
    ]);
    if (decision === undefined) throw new Error('bug: a request has no decision');
    const plan = args.dryRun ? planOf(session, [decision], [request]) : null;
    return await move(session, { container, decision, plan }, args);
  } finally {
    await session.close();
  }
}

/** Flags that only make sense for one container. */
export const FOR_ONE = ['resume', 'backup', 'accept-data-loss'] as const;

async function several(
  session: Session,
  names: readonly string[],
  args: Wish & MoveArgs & ConfirmArgs & { readonly node?: string | undefined },
): Promise<ExitCode> {
  const { inventory, state } = session;
  const place = args.node === undefined ? null : nodeNamed(inventory, state.read(), args.node);
  const containers =
    place === null
      ? names.map((name) => containerNamed(inventory, name))
      : await findDownOn(session, nodeAt(place));
  if (containers.length > 0) {
    if (args.plan !== undefined)
      return moveSeveral(session, { decisions: await fromPlan(session, args.plan, containers, args) }, args);
    const wishes = containers.map((container) => [container, requestOf(args, container)] as const);
    const { decisions, isAgreed } = await decideWithConfirmation(session, args, () =>
      decideRequests(session, wishes),
    );
    const requests = wishes.map(([, request]) => request);
    const plan = args.dryRun ? planOf(session, decisions, requests) : null;
    return moveSeveral(session, { decisions, plan }, { ...args, yes: args.yes || isAgreed });
  }
  await session.teller.end();
  const said = `nothing that could be moved is down on ${place ?? ''}`;
  show(session.invocation.io, args.json ? toJson({ operations: [], left: [] }) : said);
  return EXIT.ok;
}

interface Wish {
  readonly to?: string | undefined;
  readonly planned?: boolean | undefined;
  readonly backup?: string | undefined;
  readonly acceptDataLoss?: string | undefined;
  readonly despitePause?: boolean | undefined;
}

function requestOf(args: Wish, container: Container): Request {
  if (args.acceptDataLoss !== undefined && args.backup === undefined)
    throw new InputError('--accept-data-loss goes with --backup VOLID');
  return {
    container: container.name,
    mode: args.planned === true ? 'planned' : 'by-hand',
    to: args.to === undefined ? undefined : targetNamed(container, args.to),
    despitePause: args.despitePause,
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
