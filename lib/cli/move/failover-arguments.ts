/** Checks the arguments of `proxwarden failover`, opens its session, and prints what is not a move. */

import { LATEST_BACKUP } from '../../decide/backups/choose.ts';
import { resolveNodeKey } from '../../decide/brakes/begin-suspension.ts';
import { parseTarget } from '../../decide/copies/clusters-and-vmids.ts';
import { continueFrom, ifFailed } from '../../decide/remedies/failed-node.ts';
import { twoNodesOf, whyVotesStay } from '../../decide/two-nodes/lone-node.ts';
import type { FailoverRequest } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { hasQuorum, readMembership } from '../../state/directory/members.ts';
import { isSharedByNodes } from '../../state/on-nodes/local-record.ts';
import { advice } from '../../util/advice.ts';
import { EXIT, InputError, ReadOnlyStateError, type ExitCode } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import { parseDuration } from '../../util/units.ts';
import { UsageError } from '../arguments/usage-errors.ts';
import { requesterOf, type RequesterArgs } from '../changes/user-name.ts';
import type { Invocation } from '../command.ts';
import type { CommonArgs } from '../locate/directories.ts';
import { stateDir } from '../locate/directories.ts';
import { brokenInventoryText } from '../open/open-inventory.ts';
import { convertIfDue } from '../open/upgrade.ts';
import { withSession, type Session } from '../session.ts';
import { printWarnings, printResult } from '../terminal/print.ts';
import type { ConfirmArgs } from './confirm-off.ts';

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

/** The arguments without repeated names, and with the key of the confirmed node. */
export type Failover = Omit<FailoverArgs, 'confirmOff'> & ConfirmArgs;

export async function withFailoverSession(
  args: FailoverArgs,
  invocation: Invocation,
  work: (session: Session, failover: Failover) => Promise<ExitCode>,
): Promise<ExitCode> {
  const names = [...new Set(args.names)];
  const [name, second] = names;
  if (name === undefined && args.node === undefined)
    throw new UsageError('missing argument; usage: proxwarden failover NAME, or --node NODE');
  if (name !== undefined && args.node !== undefined)
    throw new InputError(
      '--node selects all guests that are down on that node, so it cannot be combined with guest names',
    );
  if (args.node !== undefined && args.planned === true)
    throw new InputError(
      '--node selects only guests that are down, so it cannot be combined with --planned',
      {
        hint: 'name the guests instead, as in `proxwarden failover dns web --planned`',
      },
    );
  if (args.node !== undefined && (args.backup ?? LATEST_BACKUP) !== LATEST_BACKUP)
    throw new InputError(
      `with --node, --backup must be ${LATEST_BACKUP}, since a backup belongs to one guest`,
    );
  const singleGuestFlag = FOR_ONE.find((flag) => args[flag] !== undefined);
  if (second !== undefined && singleGuestFlag !== undefined)
    throw new InputError(`--${singleGuestFlag} applies to a single guest, but you named ${listed(names)}`);
  return withSession(args, invocation, sessionOptions(args, invocation), (session) => {
    if (session.broken !== null) printWarnings(invocation.io, [brokenInventoryText(session.broken)]);
    const confirmOff =
      args.confirmOff === undefined
        ? null
        : resolveNodeKey(session.inventory, session.state.read(), args.confirmOff);
    return work(session, { ...args, names, confirmOff }).catch((error: unknown) => {
      throw error instanceof ReadOnlyStateError && name !== undefined
        ? withNodeCommand(session, error)
        : error;
    });
  });
}

/** On the last of two nodes, only the command for the whole node restores quorum. */
function withNodeCommand({ inventory, state }: Session, error: ReadOnlyStateError): ReadOnlyStateError {
  const nodes =
    isSharedByNodes(state) && !hasQuorum() ? twoNodesOf(state.read(), readMembership().node) : null;
  if (nodes === null || whyVotesStay(inventory.clusters[nodes.cluster]) !== null) return error;
  const peer = { cluster: nodes.cluster, node: nodes.other };
  const steps = advice`check the power and network cable of ${peer.node}. If it has failed, ${continueFrom(inventory, nodes.node, peer)}`;
  return steps === null
    ? error
    : new ReadOnlyStateError(error.message, { hint: ifFailed(steps), cause: error });
}

function sessionOptions(
  args: Omit<FailoverArgs, 'confirmOff'>,
  { runtime }: Invocation,
): Parameters<typeof withSession>[2] {
  return {
    steps: true,
    requestedBy: requesterOf(args, runtime.env),
    // A guest that is down must not wait until the inventory is fixed.
    despiteBroken: args.planned !== true,
    despiteIsolation: args.node !== undefined,
    refusesInUpgrade: true,
  };
}

/** Opens a second session, on the shared state that a node can write again after it has regained quorum. */
export async function withSharedSession(
  { args: given, invocation }: Session,
  args: Failover,
  work: (shared: Session) => Promise<ExitCode>,
): Promise<ExitCode> {
  await convertIfDue(stateDir(given, invocation), invocation.runtime, { isCleared: true });
  return withSession(
    given,
    invocation,
    { ...sessionOptions(args, invocation), despiteIsolation: false, quiet: true },
    work,
  );
}

/** Throws InputError unless the operation is an unfinished one of this guest. */
export function requireRunning({ operations }: Session, guest: ProtectedGuest, id: string): Operation {
  const op = operations.load(id);
  if (op.container !== guest.name)
    throw new InputError(`${op.id} is an operation of ${op.container}, not of ${guest.name}`);
  if (op.status !== 'running')
    // A scheduled run may have ended it since this command was advised.
    throw new InputError(`${op.id} has already ended (${op.status})`, {
      hint: `if ${guest.name} is still down, run \`proxwarden failover ${guest.name}\``,
    });
  return op;
}

export function printWouldResume({ invocation }: Session, { id }: Operation): ExitCode {
  printResult(invocation.io, { json: { operation: id, dryRun: true }, text: `would resume ${id}` });
  return EXIT.unhealthy;
}

/** Flags that apply only to a single guest. */
const FOR_ONE = ['resume', 'backup', 'accept-data-loss'] as const;

export async function printNothingDown(
  { reporter, invocation }: Session,
  place: string,
  skipped: readonly string[],
): Promise<ExitCode> {
  await reporter.end();
  const text = `nothing to fail over: no ${skipped.length > 0 ? 'other' : 'protected'} guest is down on ${place}`;
  printResult(invocation.io, { json: { operations: [], left: [] }, text });
  return EXIT.ok;
}

export function requestOf(args: Failover, guest: ProtectedGuest): FailoverRequest {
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
            ...(args.node === undefined ? {} : { isFallback: true }),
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
