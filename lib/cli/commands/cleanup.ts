/** `proxwarden cleanup`: deletes retired copies and releases kept archives, after a confirmation. */
import { findKeptArchives } from '../../act/backup/kept-archives.ts';
import {
  cleanupSummary,
  deleteSupersededCopies,
  observeForCleanup,
  planCleanup,
  type CleanupTerms,
} from '../../act/original/cleanup.ts';
import { prompterFor } from '../terminal/prompt.ts';
import type { Invocation } from '../command.ts';
import { refuseBusy } from '../../act/operation/running.ts';
import { printFailure, printOut, toCommandFailure } from '../terminal/print.ts';
import { requireGuest, withSession, type Session } from '../session.ts';
import { removableEntries, type CleanupEntry } from '../../decide/leftovers/cleanup.ts';
import {
  BlockedError,
  EXIT,
  FailedError,
  InconclusiveError,
  InputError,
  rethrowUnlessExpected,
  type ExitCode,
  type ProxwardenError,
} from '../../util/errors.ts';
import { cleanupRows, cleanupText } from '../../tell/views/cleanup.ts';
import { toJson } from '../../tell/formats/json.ts';
import type { CommonArgs } from '../directories.ts';
import { recordedArchives } from '../../model/copies/kept-archive.ts';
import { nodesWithStorage } from '../../observe/backups/backups.ts';
import { resolveNodeKey } from '../../decide/begin-suspension.ts';
import { homeOf } from '../../decide/copies/home.ts';
import { assess } from '../../decide/decide.ts';
import { parseNodeKey } from '../../model/cluster/node-key.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { observe } from '../../observe/observe.ts';
import { UsageError } from '../arguments/usage-errors.ts';
import { checkJobCoverage } from '../../act/backup/job-coverage.ts';
import { cleanUpTemporaryBackups, type TemporaryBackup } from '../temporary-backups.ts';
import { lossNames } from '../../decide/leftovers/unique-data.ts';

interface CleanupArgs extends CommonArgs {
  readonly dryRun: boolean;
  readonly names: readonly string[];
  readonly node: string | undefined;
  readonly now: boolean;
  readonly backups: boolean;
  readonly acceptLoss: readonly string[] | undefined;
  readonly vmid: readonly number[] | undefined;
  readonly yes: readonly string[] | undefined;
}

interface Selection {
  readonly guest: ProtectedGuest;
  /** Only the old copies on this node. */
  readonly on?: Target;
}

export async function runCleanup(args: CleanupArgs, invocation: Invocation): Promise<ExitCode> {
  const { io } = invocation;
  const names = [...new Set(args.names)];
  if (names.length === 0 && args.node === undefined)
    throw new UsageError('missing argument; usage: proxwarden cleanup NAME…, or --node NODE');
  if (names.length > 0 && args.node !== undefined)
    throw new UsageError('--node cannot be combined with guest names');
  if (args.acceptLoss !== undefined && names.length !== 1)
    throw new InputError('--accept-loss applies to a single guest', {
      hint: 'run `proxwarden cleanup NAME --accept-loss …` for each guest',
    });
  return withSession(args, invocation, { steps: true }, async (session) => {
    const named = names.map((name) => ({ guest: requireGuest(session.inventory, name) }));
    const expected = confirmationOf(names, args.node);
    const { yes } = args;
    if (yes !== undefined && !matches(yes, expected))
      throw new InputError(
        `--yes ${yes.join(' ')} does not match ${expected.what}, ${expected.words.join(' ')}`,
      );
    const selected = args.node === undefined ? named : await selectByNode(session, args.node);
    if (selected.length === 0 && !args.json) printOut(io, `${args.node}: no old copies to delete`);

    // One guest's problem must not keep the old copies of the others.
    const errors: ProxwardenError[] = [];
    const collect = (error: unknown): undefined => {
      rethrowUnlessExpected(error, session.signal);
      errors.push(error);
    };
    const cleanups: GuestCleanup[] = [];
    for (const selection of selected) {
      if (names.length !== 1 && !args.json) printOut(io, `${selection.guest.name}:`);
      const cleanup = await prepare(session, selection, args).catch(collect);
      if (cleanup !== undefined) cleanups.push(cleanup);
      if (cleanup?.refusal != null) errors.push(cleanup.refusal);
    }
    const due = cleanups.filter(({ hasWork }) => hasWork);
    if (due.length > 0 && !args.dryRun) {
      if (yes === undefined) await confirm(expected, invocation);
      for (const { execute } of due) await execute().catch(collect);
    }
    for (const { handleBackups } of cleanups) await handleBackups().catch(collect);
    if (!args.dryRun)
      await checkJobCoverage(
        session,
        undefined,
        due.map(({ name }) => name),
      );
    const results = cleanups.map(({ result }) => result());
    const json = names.length === 1 ? results[0] : results;
    if (args.json && json !== undefined) io.out(toJson(json));
    const last = errors.pop();
    for (const error of errors) printFailure(io, toCommandFailure(error));
    if (last !== undefined) throw last;
    return args.dryRun && due.length > 0 ? EXIT.unhealthy : EXIT.ok;
  });
}

/** The old copies on a node. After a failback, those of the node's own guests are elsewhere, and are included. */
async function selectByNode(session: Session, named: string): Promise<Selection[]> {
  const { inventory, apis, runtime, signal } = session;
  const state = session.state.read();
  const on = parseNodeKey(resolveNodeKey(inventory, state, named));
  const observation = await observe({ inventory, state, apis, runtime, signal, backups: false });
  if (observation.clusters[on.cluster]?.quorate === false)
    throw new InconclusiveError(`no node with quorum responds in cluster ${on.cluster}`);
  return assess(inventory, observation, state).flatMap(({ guest, copies }): Selection[] => {
    if (!isOn(homeOf(guest, copies, observation), on))
      return copies.superseded.some((old) => isOn(old, on)) ? [{ guest, on }] : [];
    return copies.superseded.length + recordedArchives(state, guest.name).length > 0 ? [{ guest }] : [];
  });
}

function isOn(place: Target | null, { cluster, node }: Target): boolean {
  return place?.cluster === cluster && place.node === node;
}

interface GuestCleanup {
  readonly name: string;
  readonly hasWork: boolean;
  /** Why none of the guest's leftovers can be removed. */
  readonly refusal: BlockedError | null;
  readonly execute: () => Promise<void>;
  readonly handleBackups: () => Promise<void>;
  /** The JSON output. */
  readonly result: () => object;
}

/** Plans the cleanup of one guest, and prints the plan. */
async function prepare(session: Session, { guest, on }: Selection, args: CleanupArgs): Promise<GuestCleanup> {
  const { io } = session.invocation;
  const print = (text: string): void => (args.json ? undefined : printOut(io, text));
  refuseBusy(session, guest);
  const terms: CleanupTerms = {
    afterMs: args.now ? 0 : undefined,
    // The plan lists what the failover left behind, and the confirmation accepts that.
    accepts: ({ name, isFailoverLoss }) => isFailoverLoss ?? args.acceptLoss?.includes(name) ?? false,
  };
  const seen = await observeForCleanup(session, guest);
  const plan = await planCleanup(session, seen, terms, (old) => on === undefined || isOn(old, on));
  const rows = cleanupRows(plan, args.vmid ?? []);
  const going = removableEntries(plan).filter((e) => rows.some((r) => r.remove && r.vmid === e.old.vmid));
  const stuck = plan.gates.find((g) => !g.ok);
  const view = seen.observation.clusters[guest.cluster];
  const kept = await findKeptArchives(session, guest, (storage) =>
    view === undefined ? [] : nodesWithStorage(view, storage).nodes,
  );
  // An archive stands for the original, so the same preconditions, vmid and node apply.
  const archives =
    stuck === undefined && on === undefined && (args.vmid?.includes(guest.vmid) ?? true) ? kept : [];
  await session.reporter.end();
  const hasWork = going.length + archives.length > 0;
  const isClean = !hasWork && rows.length === 0 && (kept.length === 0 || stuck === undefined);
  // The wait protects old copies and archives, so without any it is no precondition.
  const gates = plan.gates.filter(({ ok, gate }) => ok || gate !== 'age' || !isClean);
  print(cleanupText({ ...plan, gates }, rows, io.columns, archives));
  const advice = acceptAdvice(guest, plan.entries, args);
  if (hasWork && advice !== undefined) print(`  ${advice}`);
  if (isClean) print(`${guest.name}: no old copies to delete`);
  if (hasWork && args.dryRun) print(`would ${cleanupSummary(guest, going, archives)}`);
  let removed: readonly string[] = [];
  let backups: readonly TemporaryBackup[] = [];
  return {
    name: guest.name,
    hasWork,
    refusal:
      hasWork || isClean
        ? null
        : new BlockedError(
            `cannot ${rows.length === 0 ? 'release the kept archive' : 'delete any copy'} of ${guest.name}: ${stuck?.evidence ?? (rows.find(({ vmid }) => args.vmid?.includes(vmid)) ?? rows[0])?.why ?? ''}`,
            { hint: stuck?.flip ?? advice },
          ),
    execute: async () => {
      const done = await deleteSupersededCopies(session, guest, going, {
        reason: `requested manually${args.now ? ', without the seven-day wait' : ''}`,
        terms,
        archives,
      });
      removed = done.removed;
      await session.reporter.end();
      if (done.failures.length > 0)
        throw new FailedError(`the cleanup of ${guest.name} is incomplete: ${done.failures.join('; ')}`);
      print(cleanupSummary(guest, going, archives, ['deleted', 'released']));
    },
    handleBackups: async () => {
      const isSound = plan.gates.every(({ ok, gate }) => ok || gate === 'age');
      if (!isSound || !(hasWork || args.backups)) return;
      const gone = rows.filter(({ copy, remove }) => (args.dryRun ? remove : removed.includes(copy)));
      const left = seen.copies.superseded
        .map(({ vmid }) => vmid)
        .filter((vmid) => !gone.some((row) => row.vmid === vmid));
      backups = await cleanUpTemporaryBackups(session, guest, left, args);
    },
    result: () => ({
      container: guest.name,
      gates: plan.gates,
      copies: rows.map((r) => ({ ...r, removed: removed.includes(r.copy) })),
      archives: kept.map(({ volid }) => ({
        volid,
        release: archives.length > 0,
        released: !recordedArchives(session.state.read(), guest.name).includes(volid),
      })),
      ...(args.backups ? { backups } : {}),
    }),
  };
}

/** The command that deletes the copies that stay only because of their data. */
function acceptAdvice(
  { name }: ProtectedGuest,
  entries: readonly CleanupEntry[],
  { now, vmid, yes }: CleanupArgs,
): string | undefined {
  const kept = entries.filter(
    ({ old, stays, contents }) =>
      stays !== null && contents !== undefined && (vmid?.includes(old.vmid) ?? true),
  );
  if (kept.length === 0) return undefined;
  const losses = kept
    .flatMap(({ contents }) => contents?.unique ?? [])
    .filter((data) => !data.isFailoverLoss);
  const flags = [
    ...(now ? ['--now'] : []),
    `--vmid ${kept.map(({ old }) => old.vmid).join(' ')}`,
    `--accept-loss ${lossNames(losses)}`,
    ...(yes === undefined ? [] : [`--yes ${name}`]),
  ];
  return `recover the data that you need, then run \`proxwarden cleanup ${name} ${flags.join(' ')}\``;
}

/** What the operator must repeat. */
interface Confirmation {
  readonly what: string;
  readonly words: readonly string[];
}

function confirmationOf(names: readonly string[], node: string | undefined): Confirmation {
  if (node !== undefined) return { what: "the node's name", words: [node] };
  return { what: names.length === 1 ? "the guest's name" : "the guests' names", words: names };
}

function matches(answers: readonly string[], { words }: Confirmation): boolean {
  const given = new Set(answers);
  return given.size === words.length && words.every((word) => given.has(word));
}

async function confirm(expected: Confirmation, invocation: Invocation): Promise<void> {
  const { what, words } = expected;
  const asker = prompterFor(invocation);
  if (asker === null)
    throw new InputError(`deleting copies requires confirmation; add --yes ${words.join(',')}`);
  const typed = await asker.ask(`This cannot be undone. Enter ${what} to delete these copies:`);
  if (!matches(typed.split(/[\s,]+/), expected))
    throw new InputError(`the name does not match ${words.join(' ')}; nothing was deleted`);
}
