/** Deletes superseded copies, each with its own step in the journal. decide/leftovers/cleanup.ts decides which ones. */

import { chooseBackup } from '../../decide/backups/choose.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { homeOf } from '../../decide/copies/home.ts';
import { copyKey, copyName } from '../../decide/copies/names.ts';
import { assess } from '../../decide/decide.ts';
import {
  cleanupPlan,
  removableEntries,
  type CleanupEntry,
  type CleanupInput,
  type CleanupPlan,
} from '../../decide/leftovers/cleanup.ts';
import { whyIrreplaceable, type UniqueData } from '../../decide/leftovers/unique-data.ts';
import type { ReplicationJob } from '../../model/cluster/replication.ts';
import { parseLineage, withLineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { StepRecord } from '../../model/operation.ts';
import { notedAs, type StepNote } from '../../model/step-note.ts';
import { readClockOffsets } from '../../observe/backups/backups.ts';
import { BlockedError, InputError } from '../../util/errors.ts';
import { releaseKeptArchive, type KeptArchive } from '../backup/kept-archives.ts';
import { removeCopy } from '../copy/remove.ts';
import { readContents } from '../copy/unique-data.ts';
import { removeEach, type RemovalResult } from '../operation/batch-removal.ts';
import type { ActContext } from '../operation/context.ts';
import { refuseOtherInstance } from '../operation/current-copy.ts';
import { observeGuestFresh, withGuests } from '../operation/observe-fresh.ts';
import { setConfig } from '../operation/read-back.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { recordHandovers } from './record-handovers.ts';

export interface CleanupTerms extends Pick<CleanupInput, 'afterMs' | 'isManual'> {
  /** Whether an operator has accepted the loss of this data. */
  readonly accepts: (data: UniqueData) => boolean;
}

interface CleanupStrategy {
  readonly reason: string;
  readonly terms: CleanupTerms;
  /** The kept archives to release, and a node that can access each. */
  readonly archives?: readonly KeptArchive[];
}

/** Makes a fresh observation for a cleanup plan. Throws InputError for a guest with `mode: off`. */
export async function observeForCleanup(context: ActContext, guest: ProtectedGuest): Promise<CleanupInput> {
  const observation = await observeGuestFresh(context, guest);
  refuseOtherInstance(context, guest, observation);
  const state = context.state.read();
  const now = context.runtime.clock.now();
  const inventory = withGuests(context.inventory, [guest]);
  const found = assess(inventory, observation, state).find((a) => a.guest.name === guest.name);
  if (found === undefined) throw new InputError(`${guest.name} has mode: off in the inventory`);
  const { copies, verdict } = found;
  const { current } = copies;
  const macs = current === null ? [] : knownMacs(guest, current, observation, state.containers[guest.name]);
  const backup =
    current === null
      ? { chosen: null, rejected: [], tooOld: null, doubt: null }
      : chooseBackup(observation.backups, { guest, current, macs, now, ownOnly: true });
  const replicationJobs = new Map<string, ReplicationJob[]>();
  const clockOffsets: number[] = [];
  for (const cluster of new Set([guest, ...copies.superseded].map((each) => each.cluster))) {
    const view = observation.clusters[cluster];
    const api = context.apis.get(cluster);
    if (api === undefined || view?.quorate !== true) continue;
    clockOffsets.push(...(await readClockOffsets({ api, view, signal: context.signal })));
    if (!view.standalone && copies.superseded.some((old) => old.cluster === cluster))
      replicationJobs.set(cluster, await api.inspect.replicationJobs({ signal: context.signal }));
  }
  return {
    guest,
    copies,
    verdict,
    observation,
    inventory,
    state,
    backup,
    now,
    clockOffsets,
    replicationJobs,
  };
}

/** The plan, in which a copy also stays if it has unique data whose loss is not accepted. `only`: the copies to plan. */
export async function planCleanup(
  context: ActContext,
  input: CleanupInput,
  { afterMs, isManual, accepts }: CleanupTerms,
  only = (_old: Copy): boolean => true,
): Promise<CleanupPlan> {
  const { gates, entries } = cleanupPlan({ ...input, afterMs, isManual });
  const checked = entries
    .filter(({ old }) => only(old))
    .map(async (entry): Promise<CleanupEntry> => {
      if (entry.stays !== null || gates.some(({ ok }) => !ok)) return entry;
      const contents = await readContents(context, input, entry.old, { isOverwrite: false });
      return 'obstacle' in contents
        ? { ...entry, stays: contents.obstacle }
        : { ...entry, contents, stays: whyIrreplaceable(contents.unique.filter((data) => !accepts(data))) };
    });
  return { gates, entries: await Promise.all(checked) };
}

/**
 * Deletes these copies, oldest first, rechecking each, then releases the archives. Throws errors that prevent the
 * operation from starting.
 */
export async function deleteSupersededCopies(
  context: ActContext,
  guest: ProtectedGuest,
  entries: readonly CleanupEntry[],
  { reason, terms, archives = [] }: CleanupStrategy,
): Promise<RemovalResult> {
  return removeEach(context, guest, {
    kind: 'cleanup',
    reason,
    what: cleanupSummary(guest, entries, archives),
    verb: 'delete',
    first: { name: 'note its home', run: recordHome },
    each: entries
      .toSorted((a, b) => a.old.epoch - b.old.epoch)
      .map(({ old }) => ({
        name: copyKey(old),
        run: (own, record) => deleteCopy(own, record, old, terms),
      })),
    last: archives.map(({ node, volid }) => ({
      name: `release ${volid}`,
      run: (own) => releaseKeptArchive(own, node, volid),
    })),
  });
}

/** `delete CT 1000101 on pve2 and release nas:backup/…`. */
export function cleanupSummary(
  { cluster }: ProtectedGuest,
  entries: readonly CleanupEntry[],
  archives: readonly KeptArchive[],
  [deletion, release]: readonly [string, string] = ['delete', 'release'],
): string {
  return [
    ...(entries.length === 0
      ? []
      : [`${deletion} ${entries.map(({ old }) => copyName(old, cluster)).join(', ')}`]),
    ...(archives.length === 0 ? [] : [`${release} ${archives.map(({ volid }) => volid).join(', ')}`]),
  ].join(' and ');
}

/** Records the guest's home node. Only the original and its successor show it, and they may be about to be deleted. */
async function recordHome(context: OperationContext): Promise<StepNote> {
  const { guest, signal } = context;
  if (guest.home !== null) return { note: `${guest.home} is set in the inventory`, result: 'skipped' };
  const { copies, observation } = await observeForCleanup(context, guest);
  const { current } = copies;
  const home = homeOf(guest, copies, observation);
  if (current === null || home === null) return { note: 'the home node is unknown', result: 'skipped' };
  const api = await quorateApi(context, current.cluster);
  const { description } = await api.guestDetail(current.node, current.vmid, { signal });
  const line = parseLineage(description);
  if (line !== null && line.home !== home.node)
    await setConfig(context, api, current, {
      description: withLineage(description, { ...line, home: home.node }),
    });
  return home.node;
}

async function deleteCopy(
  context: OperationContext,
  record: StepRecord,
  old: Copy,
  terms: CleanupTerms,
): Promise<string> {
  const { guest, op, operations } = context;
  const key = copyKey(old);
  op.data.target = { cluster: old.cluster, node: old.node };
  operations.save(op);
  const release = async (): Promise<string | null> => {
    const seen = await observeForCleanup(context, guest);
    // This copy's lineage line links the older ones to the current copy.
    if (seen.copies.superseded.some(({ epoch }) => epoch < old.epoch)) await recordHandovers(context, seen);
    const plan = await planCleanup(context, seen, terms, (other) => copyKey(other, old.cluster) === key);
    if (removableEntries(plan).length > 0) return null;
    const [entry] = plan.entries;
    const gate = plan.gates.find((g) => !g.ok);
    return gate?.evidence ?? entry?.stays ?? 'the copy no longer exists';
  };
  const stays = await removeCopy(context, record, { copy: old, release });
  if (stays !== null) throw new BlockedError(notedAs(stays).note);
  return `deleted ${copyName(old, guest.cluster)}`;
}
