/** Keeps a node's local record and the shared state in step, at the start and the end of a command. */

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { awaitsWitness } from '../../act/boot/held-node.ts';
import type { ActContext } from '../../act/operation/context.ts';
import { followMarkerRule, heldSince, hostBootTime } from '../../act/two-nodes/marker-rule.ts';
import type { NodeContext } from '../../act/two-nodes/repair-database.ts';
import { secretLocations } from '../../inventory/secret-locations.ts';
import { parseNodeKey } from '../../model/cluster/node-key.ts';
import type { Reporter } from '../../model/events.ts';
import type { Runtime } from '../../model/runtime.ts';
import { inheritSent, sentOf } from '../../model/state/need.ts';
import type { Isolation } from '../../model/state/own-node.ts';
import type { State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { toRun } from '../../model/steps/steps.ts';
import { fileFailure, readText, writeDurable } from '../../state/directory/durable.ts';
import { readMembership } from '../../state/directory/members.ts';
import { withLockSync } from '../../state/lock/lock.ts';
import {
  isolationOf,
  isSharedByNodes,
  mergeRecord,
  openCheckedState,
  recordDir,
  saveRecord,
} from '../../state/on-nodes/local-record.ts';
import { quorateMembers } from '../../state/on-nodes/lone-record.ts';
import { hasEarlierFormat, openState, type StateStore } from '../../state/store.ts';
import { localCopyOf } from '../../system/shared-files.ts';
import type { Notice } from '../../tell/notify/facts/notices.ts';
import type { Notifier } from '../../tell/notify/notifier.ts';
import { openOutbox, usableOutbox } from '../../tell/notify/queue/outbox.ts';
import type { OutboxEntry } from '../../tell/notify/queue/queue.ts';
import { asPast } from '../../tell/notify/wording/at-delivery.ts';
import { withNext } from '../../util/advice.ts';
import { fileExists, isOnClusterFs, settleReplacements } from '../../util/cluster-files.ts';
import { createDirectory } from '../../util/directory.ts';
import { LockedError, StateError } from '../../util/errors.ts';
import { readRegularFile } from '../../util/read-file.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import type { Invocation } from '../command.ts';
import { printWarnings } from '../terminal/print.ts';

/** A power cut may cost pmxcfs its last writes, which is not worth an alert. */
const TOLERATED_LOSS_MS = 2 * MINUTE_MS;
/** A node that has booted joins its cluster within this time. */
const JOIN_MS = 2 * MINUTE_MS;

/** Opens the state directory. `report` gets the alert if a shared state has gone back in time. */
export function openSharedState(dir: string, runtime: Runtime, report: Reporter['report']): StateStore {
  return openCheckedState(dir, runtime, (lostMs) => {
    if (lostMs > TOLERATED_LOSS_MS)
      report({
        kind: 'note',
        level: 'warn',
        container: null,
        urgent: true,
        title: 'the shared state is outdated',
        text: `${dir} has gone back by ${formatDuration(lostMs)}, probably because an outdated node has replaced /etc/pve. Guest configs and inventory edits from that time may be lost`,
        next: toRun(proxwarden('status')),
      });
  });
}

/** Why this node's polls work from its local record; null: they use the state directory. */
export async function findIsolation(dir: string, runtime: Runtime): Promise<Isolation | null> {
  const isolation = isolationOf(dir) ?? ((await heldSince(dir, runtime)) === null ? null : 'boot-hold');
  return isolation ?? ((await awaitsWitness(runtime, dir)) ? 'no-witness' : null);
}

/** Brings into the shared state and the configs what only this node has. */
export async function settleWithCluster(context: NodeContext): Promise<void> {
  await withQuorum(context, async () => {
    // An upgraded node that waits writes no shared state, but still follows the marker rule.
    if (!hasEarlierFormat(context.state.dir)) await mergeRecord(context.state, context.runtime);
  });
  await withQuorum(context, () => followMarkerRule(context));
}

/** For a run that has failed, for example without an inventory or a token. The peer's guests may be waiting for this. */
export async function settleWithoutSession(dir: string, { runtime, io }: Invocation): Promise<void> {
  if (quorateMembers(dir) === null) return;
  const report: Reporter['report'] = (event) =>
    printWarnings(io, event.kind === 'note' ? [withNext(event)] : []);
  await settleWithCluster({ runtime, state: openSharedState(dir, runtime, report), reporter: { report } });
}

/** An isolated node with quorum still gains database versions, so its peer must find its marker. */
export async function markLoneQuorum(dir: string, { runtime, reporter }: ActContext): Promise<void> {
  const context = { runtime, reporter, state: openState(dir, runtime) };
  await withQuorum(context, () => followMarkerRule(context));
}

/** Passes on what this node has recorded without quorum, and what the shared state has lost. */
export async function rejoin(context: ActContext, notifier: Notifier): Promise<void> {
  const { inventory, state, runtime } = context;
  await settleWithCluster(context);
  await withQuorum(context, async () => {
    const outbox = openOutbox(recordDir(state.local), runtime);
    const unsent = outbox.waiting();
    const isOffline = (place: string): boolean => !readMembership().online.includes(parseNodeKey(place).node);
    // The isolation has ended, and with it the advice that this node has given.
    if (unsent.length > 0) await state.update((shared) => rearmAlerts(shared, unsent));
    for (const { notice, target } of unsent) {
      const to = inventory.notify.to.find(({ name }) => name === target);
      if (to !== undefined)
        notifier.add(
          [
            {
              ...withOtherNodes(asPast(notice, isOffline), runtime.clock.now()),
              key: `${notice.key} ${target}`,
            },
          ],
          to,
        );
    }
    // The quorum may be lost again, and then the entries must stay here.
    const [failure] = unsent.length === 0 ? [] : notifier.failures();
    if (failure !== undefined) throw new StateError(failure);
    outbox.settle(unsent, null);
  });
}

/** The other nodes are passing on their alerts too, and the next poll reports the return. */
function withOtherNodes(notice: Notice, now: number): Notice {
  return notice.about?.state === 'past' ? { ...notice, seenAt: notice.at, at: now } : notice;
}

/**
 * Whether an isolated node leaves its retries to `rejoin`. What has kept them from being sent usually ends together
 * with the isolation, so they would arrive as urgent alerts about what is over.
 */
export async function isAboutToRejoin(dir: string, { state, runtime }: ActContext): Promise<boolean> {
  const waiting = usableOutbox(state, runtime).waiting();
  if (waiting.length === 0 || waiting.some(({ failure }) => failure === null)) return false;
  if ((await findIsolation(dir, runtime)) === null) return true;
  const bootedAt = await hostBootTime(runtime);
  return runtime.clock.now() - bootedAt < JOIN_MS && waiting.every(({ notice }) => notice.at < bootedAt);
}

/** An undelivered alert is sent again if it still applies, or the isolation returns. Otherwise it gets its all-clear. */
function rearmAlerts({ needs }: State, unsent: readonly OutboxEntry[]): void {
  for (const [key, need] of Object.entries(needs))
    if (unsent.some(({ notice }) => notice.key === `${key} ${need.toldAt}`))
      needs[key] = inheritSent({ ...need, toldAt: null }, sentOf(need));
}

export async function updateRecord(context: ActContext): Promise<void> {
  const { state, runtime } = context;
  await settleWithCluster(context);
  await withQuorum(context, async () => {
    // The record must keep what this node knew before its boot.
    if (!(await awaitsWitness(runtime, state.dir)))
      await saveRecord(state, await hostBootTime(runtime), runtime);
  });
}

/** A damaged record must not end the protection. */
async function withQuorum({ state, reporter }: NodeContext, work: () => Promise<void>): Promise<void> {
  if (!isOnClusterFs(state.dir) || isolationOf(state.dir) !== null) return;
  try {
    await work();
  } catch (error) {
    if (!(error instanceof StateError || error instanceof LockedError)) throw error;
    const text = `cannot update the local record: ${error.message}`;
    reporter.report({ kind: 'note', level: 'warn', container: null, text });
  }
}

/** Copies a valid inventory and its secrets from /etc/pve, so that this node can alert while pmxcfs is stopped. */
export function copySharedFiles({ inventory, state, runtime }: ActContext): void {
  if (!isSharedByNodes(state)) return;
  const { dir } = inventory;
  const files = [
    ...inventory.files.map((file) => resolve(dir, file)),
    ...secretLocations(inventory).files,
  ].filter((file) => isOnClusterFs(file) && fileExists(file));
  try {
    for (const file of files) {
      // After a power cut in a rename, the operator would not find the file under its name.
      if (!existsSync(file) && isolationOf(state.dir) === null)
        withLockSync(dir, runtime, () => settleReplacements(dirname(file)));
      const [copy, bytes] = [localCopyOf(file), readRegularFile(file).bytes];
      if (readText(copy) === bytes.toString('utf8')) continue;
      createDirectory(dirname(copy), 0o700);
      writeDurable(copy, bytes);
    }
    for (const name of isOnClusterFs(dir) ? readdirSync(localCopyOf(dir)) : [])
      if (!fileExists(join(dir, name))) rmSync(localCopyOf(join(dir, name)), { recursive: true });
  } catch (error) {
    throw fileFailure(state.local, `copy the inventory to ${recordDir(state.local)}`, error);
  }
}
