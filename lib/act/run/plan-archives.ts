/**
 * Plans the archives of guests that return to their vmids, before anything is written. The original's archive and the
 * copy's must fit together, if necessary in the space of the archives that the failback supersedes.
 */

import { spaceRefusal, type SpaceRefusal } from '../../decide/backups/archive-space.ts';
import { nodeStoragesOf, type NodeStorage } from '../../decide/backups/keepers.ts';
import { supersededArchives, type Superseded } from '../../decide/backups/superseded.ts';
import { fail, stopAt } from '../../decide/gate.ts';
import { withoutArchiveAdvice } from '../../decide/leftovers/archive-plan.ts';
import { accountOf, spareFor, type Writer } from '../../decide/space/account.ts';
import { GROWTH_FACTOR, lastArchiveBytes, nextArchiveBytes } from '../../decide/space/archive-size.ts';
import { diskUsedBy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Decision, FailoverAction, OwnVmid, SupersededArchive } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, joinAdvice } from '../../util/advice.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { sum } from '../../util/lists.ts';
import { listed } from '../../util/text.ts';
import { listGuestBackups } from '../backup/list.ts';
import { stillProtectedBackups } from '../backup/protect.ts';
import { volidsInUse } from '../backup/prune.ts';
import { reusableArchive } from '../copy/original-facts.ts';
import type { VmidChoice } from '../copy/own-vmid.ts';
import type { ActContext } from '../operation/context.ts';
import type { GuestContext } from '../operation/current-copy.ts';
import { readArchiveSpace, refuseArchive } from '../operation/reserve.ts';
import { inRecoveryOrder } from './batch.ts';

/** The name of the loss of the current copy's last backup on another node. */
const LAST_BACKUP = 'last-backup';

interface Return {
  readonly action: FailoverAction;
  readonly own: OwnVmid;
  readonly observation: Observation;
  /** The losses that the operator has accepted; null: the move is no failback, and deletes no archive. */
  readonly accepted: readonly string[] | null;
}

interface Writes extends Return {
  readonly context: GuestContext;
  readonly decision: Decision;
  readonly sizes: Sizes;
  readonly peaks: readonly Peak[];
}

interface Sizes {
  readonly copy: number;
  readonly original: number;
}

/** By storage, in bytes. */
interface Batch {
  /** What all guests write there. */
  readonly written: Map<string, number>;
  /** What the guests before this one delete there, and by how much they leave it fuller. */
  readonly freed: Map<string, number>;
  readonly left: Map<string, number>;
}

/** What a storage takes before the guest is back, and then for its first backup. */
interface Peak extends NodeStorage {
  readonly archives: readonly number[];
  readonly afterwards: number;
  readonly writer: Writer;
}

/** Adds the plan to each decision, or refuses it. `consentOf` is undefined unless these are failbacks. */
export async function withArchivesPlanned(
  context: ActContext,
  decisions: readonly Decision[],
  observation: Observation,
  consentOf: ((guest: ProtectedGuest) => VmidChoice) | undefined,
): Promise<Decision[]> {
  const unsized = new Map<Decision, Decision>();
  const moves: Writes[] = [];
  for (const { guest, decision } of inRecoveryOrder(context, decisions)) {
    const { action } = decision;
    if (action?.ownVmid === undefined || action.volid !== null) continue;
    const choice = consentOf?.(guest);
    const named = choice === 'keep-original' ? [] : (choice?.acceptedLosses ?? []);
    const accepted = consentOf === undefined ? null : named;
    const move = { context: { ...context, guest }, action, own: action.ownVmid, observation, accepted };
    try {
      const sizes = await archiveSizes(move.context, move);
      moves.push({ ...move, decision, sizes, peaks: peaksOf(move, sizes) });
    } catch (error) {
      unsized.set(decision, afterFailedRead(context, decision, error));
    }
  }
  const planned = await planBatch(moves);
  return decisions.map((decision) => unsized.get(decision) ?? planned.get(decision) ?? decision);
}

/** Plans the moves in their order. No archive is deleted for a guest that would not fit even after all others. */
async function planBatch(moves: readonly Writes[]): Promise<Map<Decision, Decision>> {
  const batch: Batch = { written: new Map(), left: new Map(), freed: new Map() };
  for (const peak of moves.flatMap(({ peaks }) => peaks)) add(batch.written, peak.storage, bytesOf(peak));
  const plan = (move: Writes): Promise<Decision> =>
    withPlan(move, batch).catch((error: unknown) => afterFailedRead(move.context, move.decision, error));
  const planned = new Map<Decision, Decision>();
  for (const move of moves) planned.set(move.decision, await plan(move));
  const refused = moves.filter(({ decision }) => planned.get(decision)?.kind === 'blocked');
  if (refused.length === moves.length) return planned;
  const hopeless: Writes[] = [];
  for (const move of refused) {
    const { decision } = move;
    if ((await plan(move)).kind === 'blocked') hopeless.push(move);
    else
      planned.set(
        decision,
        refusal(decision, {
          text: 'its archives fit only once the other guests have returned',
          next: advice`if it is still away then, run ${proxwarden('failback', decision.container)}`,
        }),
      );
  }
  if (hopeless.length === 0) return planned;
  return new Map([...planned, ...(await planBatch(moves.filter((move) => !hopeless.includes(move))))]);
}

function afterFailedRead({ signal }: ActContext, decision: Decision, error: unknown): Decision {
  rethrowUnlessStepFailed(error, signal);
  const text = `cannot plan the space for its archives (${messageOf(error)})`;
  return refusal(decision, { text, next: error.hint ?? advice`run ${proxwarden('doctor')}` });
}

function add(totals: Map<string, number>, storage: string, bytes: number): void {
  totals.set(storage, (totals.get(storage) ?? 0) + bytes);
}

function bytesOf({ archives, afterwards }: Peak): number {
  return sum(archives) + afterwards;
}

function sizeOf(some: readonly Superseded[]): number {
  return sum(some.map(({ backup }) => backup.size));
}

function refusal(decision: Decision, { text, next }: SpaceRefusal): Decision {
  const gate = fail('target', text, next);
  const gates = decision.gates.map((each) => (each.gate === 'target' ? gate : each));
  return stopAt(decision, 'blocked', gate, gates);
}

async function withPlan(move: Writes, batch: Batch): Promise<Decision> {
  const { context, decision, action, own, observation, sizes, peaks } = move;
  const { guest } = context;
  const view = observation.clusters[guest.cluster];
  const storages = nodeStoragesOf(guest, view);
  const isOwn = (peak: Peak): boolean => storages.some(({ storage }) => storage === peak.storage);
  const mayDelete = move.accepted !== null && decision.verdict.kind === 'healthy';
  const rooms = new Map<Peak, Room>();
  for (const peak of peaks) {
    const found = isOwn(peak)
      ? await planOnNode(move, peak, batch, mayDelete ? storages : [])
      : planOnShare(move, peak, batch);
    if ('deleted' in found) {
      rooms.set(peak, found);
      continue;
    }
    const { over, archive } = own;
    const without =
      over === null || archive?.storage !== peak.storage || sizes.original === 0
        ? []
        : [
            withoutArchiveAdvice(guest.name, over, [...archive.acceptedLosses, ...(archive.saves ?? [])]),
            advice`to keep the original instead, run ${proxwarden('failback', guest.name, { 'keep-original': true })}, which gives the guest a new vmid`,
          ];
    return refusal(decision, { ...found, next: joinAdvice([found.next, ...without], '; ') });
  }
  for (const [peak, { freed }] of rooms) {
    add(batch.freed, peak.storage, freed);
    add(batch.left, peak.storage, bytesOf(peak) - freed);
  }
  if (!peaks.some(isOwn)) return decision;
  const supersedes = [...rooms.values()].flatMap(({ deleted }) => deleted);
  const tight = [...rooms.values()].some(({ isTight }) => isTight) ? { isTight: true as const } : {};
  return {
    ...decision,
    why: `${decision.why}${deletionText(supersedes)}`,
    action: { ...action, ownVmid: { ...own, archives: { ...sizes, supersedes, ...tight } } },
  };
}

/** The original's archive is smaller than the copy's by as much as the guest has grown. An earlier failback's is reused. */
async function archiveSizes(
  context: GuestContext,
  { action: { from }, own: { over, archive }, observation }: Return,
): Promise<Sizes> {
  const { guest, state } = context;
  const used = diskUsedBy(observation.clusters[from.cluster], from);
  const known = observation.backups.filter(({ cluster }) => cluster === from.cluster);
  const copy = nextArchiveBytes(lastArchiveBytes(known, from.vmid), used).likely;
  if (over === null || archive === undefined || (await reusableArchive(context, guest, over)) !== null)
    return { copy, original: 0 };
  const before = state.read().containers[guest.name]?.identity?.originalUsed;
  return { copy, original: before === undefined || used === null ? copy : copy * Math.min(before / used, 1) };
}

function peaksOf(
  { action: { from, target, takes }, own, accepted }: Return,
  { copy, original }: Sizes,
): Peak[] {
  const writer = accepted === null ? 'backup' : 'failback';
  const writes = [
    { node: target.node, storage: takes?.copy?.storage, bytes: copy, writer: 'copy' },
    { node: from.node, storage: takes?.backups, bytes: copy, writer },
    { node: target.node, storage: own.archive?.storage, bytes: original, writer },
  ] as const;
  return [...new Set(writes.flatMap(({ storage }) => storage ?? []))].flatMap((storage) => {
    const here = writes.filter((write) => write.storage === storage);
    const archives = here.map(({ bytes }) => bytes).filter((bytes) => bytes > 0);
    // The first of them is written last, so its floor applies.
    return here.slice(0, 1).map((write) => ({
      ...write,
      storage,
      archives,
      afterwards: write.node === target.node ? copy : 0,
    }));
  });
}

interface Room {
  readonly deleted: readonly SupersededArchive[];
  readonly freed: number;
  /** The archives of all guests do not fit there together. */
  readonly isTight: boolean;
}

const AMPLE: Room = { deleted: [], freed: 0, isTight: false };

/** The gates have checked each archive by itself. A backup server stores the data that both have only once. */
function planOnShare({ action, observation }: Return, peak: Peak, { left }: Batch): SpaceRefusal | Room {
  const view = observation.clusters[action.target.cluster];
  const storage = view?.storages.find((each) => each.node === peak.node && each.storage === peak.storage);
  const [account, bytes] = [accountOf(storage, left.get(peak.storage)), sum(peak.archives)];
  if (account === null || !storage?.shared || storage.type === 'pbs' || peak.archives.length < 2)
    return AMPLE;
  const free = Math.max(spareFor(account, 'remote-backup'), 0);
  return free >= bytes
    ? AMPLE
    : spaceRefusal({ ...peak, isShared: true }, { free, floor: 0, bytes, isPair: true }, []);
}

/**
 * The archives to delete, or why that would not be enough. The list allows for growth, for the other guests, and for
 * the first backup at home. `storages`: those on which archives may be deleted.
 */
async function planOnNode(
  { context, action, accepted }: Writes,
  peak: Peak,
  { written, freed, left }: Batch,
  storages: readonly NodeStorage[],
): Promise<SpaceRefusal | Room> {
  const { node, storage, archives, afterwards, writer } = peak;
  const [place, bytes] = [{ node, storage }, sum(archives)];
  const needs = action.takes?.needs;
  const ample = await readArchiveSpace(context, place, { writer: 'backup', needs });
  const shortage = (written.get(storage) ?? 0) * GROWTH_FACTOR - (ample.free - ample.floor);
  if (shortage <= 0) return AMPLE;
  const now = await readArchiveSpace(context, place, { writer, needs });
  const space = { ...now, free: Math.max(now.free - (left.get(storage) ?? 0), 0) };
  const here = (await listSuperseded(context, storages)).filter(({ backup }) => backup.storage === storage);
  const older = here.filter(({ isLast }) => !isLast);
  const missing = bytes - (space.free - space.floor);
  const needsLast = missing > sizeOf(older);
  if (missing > sizeOf(here) || (needsLast && accepted?.includes(LAST_BACKUP) !== true)) {
    const deleted = older.map(({ backup }) => backup);
    const { text, next } = await refuseArchive(context, place, space, {
      bytes,
      isPair: archives.length > 1,
      deleted,
    });
    if (missing > sizeOf(here)) return { text, next };
    const step = proxwarden('failback', context.guest.name, {
      'accept-loss': [...(accepted ?? []), LAST_BACKUP].join(','),
    });
    return {
      text,
      next: advice`${next}; if you accept that a failure of ${action.from.node} during the failback loses all changes since the failover, run ${step} to delete the copy's last backup on ${node} first`,
    };
  }
  const wanted = Math.max(shortage - (freed.get(storage) ?? 0), missing);
  const going = here.filter((_, index) => sizeOf(here.slice(0, index)) < wanted);
  // The first backup then replaces the archive that was copied for the restore (make-room.ts).
  const replaced = going.some(({ isLast }) => isLast) ? afterwards : 0;
  return {
    deleted: going.map(({ backup, isLast }) => ({
      volid: backup.volid,
      isProtected: backup.protected,
      ...(isLast ? { last: needsLast ? ('given-up' as const) : ('kept' as const) } : {}),
    })),
    freed: sizeOf(going) + replaced,
    isTight: true,
  };
}

async function listSuperseded(
  context: GuestContext,
  storages: readonly NodeStorage[],
): Promise<Superseded[]> {
  const { guest, state, operations, runtime } = context;
  if (storages.length === 0) return [];
  const found = await listGuestBackups(context, guest);
  // Nothing is deleted while it is uncertain which copy is the current one.
  if (found.problems.length > 0) return [];
  const ours = [
    ...stillProtectedBackups(operations.list().operations, guest.name),
    ...(state.read().containers[guest.name]?.kept ?? []).flatMap(({ volid, refused }) =>
      refused === undefined ? volid : [],
    ),
  ];
  const [inUse, now] = [volidsInUse(operations.running()), runtime.clock.now()];
  return supersededArchives(found.backups, storages, ours, { ...found, guest, inUse, now });
}

function deletionText(supersedes: readonly SupersededArchive[]): string {
  const names = supersedes.map(({ volid, last }) => {
    if (last === undefined) return volid;
    return `${volid} (${last === 'kept' ? 'once the guest is back' : "the copy's last backup on another node"})`;
  });
  return names.length === 0 ? '' : `; to make room, this deletes ${listed(names, Infinity)}`;
}
