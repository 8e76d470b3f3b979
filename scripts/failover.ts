import { decideRequest, decideRequests, findDownOn } from '../lib/act/run/request.ts';
import { defineCommand } from '../lib/cli/command.ts';
import { decideWithConfirmation, type ConfirmArgs } from '../lib/cli/confirm-off.ts';
import { commonFlags, dryRunFlag, yesFlag } from '../lib/cli/options.ts';
import { finish, move, type MoveArgs } from '../lib/cli/move.ts';
import { moveSeveral } from '../lib/cli/move-several.ts';
import { fromPlan, planOf } from '../lib/cli/planned.ts';
import { show } from '../lib/cli/print.ts';
import { UsageError } from '../lib/cli/usage.ts';
import { refuseBusy } from '../lib/act/operation/running.ts';
import { takeOverWhenFree } from '../lib/cli/handover.ts';
import { containerNamed, openSession, type Session } from '../lib/cli/session.ts';
import type { Request } from '../lib/model/decision.ts';
import { targetNamed } from '../lib/decide/copies/clusters-and-vmids.ts';
import { EXIT, InputError, type ExitCode } from '../lib/errors.ts';
import type { Container } from '../lib/model/inventory.ts';
import { nodeAt } from '../lib/model/node.ts';
import { nodeNamed } from '../lib/decide/brake-begin.ts';
import { toJson } from '../lib/tell/json.ts';
import { listed } from '../lib/text.ts';
import { parseDuration } from '../lib/units.ts';

export const failover = defineCommand({
  flags: (y) =>
    yesFlag(dryRunFlag(commonFlags(y)))
      .positional('names', {
        type: 'string',
        array: true,
        default: [] as string[],
        describe: 'the guest, or several',
      })
      .option('node', {
        type: 'string',
        requiresArg: true,
        describe: 'all that is down on this node',
      })
      .option('to', {
        type: 'string',
        requiresArg: true,
        describe: 'the node to move to, or CLUSTER/NODE',
      })
      // No default: it would count as given, and conflict with other flags.
      .option('planned', {
        type: 'boolean',
        describe:
          'it is alive: stop it, back it up, and restore that backup (one that was stopped stays stopped)',
      })
      .option('plan', {
        type: 'string',
        requiresArg: true,
        describe:
          'execute exactly this plan (of `decide`, or of a --dry-run), or refuse; with --planned, only a planned move',
      })
      .option('resume', {
        type: 'string',
        requiresArg: true,
        describe: 'go on with an interrupted operation',
      })
      .option('backup', {
        type: 'string',
        requiresArg: true,
        describe: 'restore this backup (`backup list NAME` shows them)',
      })
      .option('accept-data-loss', {
        type: 'string',
        requiresArg: true,
        describe: 'how old that backup may be, for example 26h',
      })
      .option('despite-pause', {
        type: 'boolean',
        default: false,
        describe: 'do it although ProxWarden is paused',
      })
      .option('confirm-off', {
        type: 'string',
        requiresArg: true,
        describe: 'confirm without a question that this node is powered off',
      })
      .option('despite-power', {
        type: 'boolean',
        default: false,
        describe: 'accept that confirmation although its plug or BMC reports on',
      })
      .conflicts('confirm-off', ['planned', 'plan', 'resume'])
      .conflicts('plan', ['to', 'resume', 'backup'])
      .conflicts('resume', ['to', 'planned', 'backup'])
      .conflicts('node', ['planned', 'plan', ...FOR_ONE])
      .example('$0 failover dns --dry-run', 'show every gate, do nothing; prints the id of a plan')
      .example('$0 failover dns --planned --to pve2', 'move it while its node is alive; nothing is lost')
      .example('$0 failover db web', 'one plan for both; by priority, and as many at a time as `limits` say')
      .example(
        '$0 failover --node pve1',
        'all guests of a failed node; asks whether it is powered off, if nothing proves that',
      )
      .example(
        '$0 failover dns --backup nas:backup/vzdump-lxc-101-….tar.zst --accept-data-loss 26h',
        'use a backup that is older than `maxAge` allows',
      ),
  async run(args, invocation) {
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
  },
});

/** Flags that only make sense for one container. */
const FOR_ONE = ['resume', 'backup', 'accept-data-loss'] as const;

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
