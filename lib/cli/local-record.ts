/** Keeps a node's local record and the shared state in step, at the start and the end of a command. */

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { ActContext } from '../act/operation/context.ts';
import { secretLocations } from '../inventory/secret-locations.ts';
import { fileFailure, readText, writeDurable } from '../state/durable.ts';
import { isolationOf, isSharedByNodes, mergeRecord, recordDir, saveRecord } from '../state/local-record.ts';
import { withLockSync } from '../state/lock/lock.ts';
import { localCopyOf } from '../system/shared-files.ts';
import { asPast } from '../tell/notify/at-delivery.ts';
import type { Notifier } from '../tell/notify/notifier.ts';
import { openOutbox } from '../tell/notify/outbox.ts';
import { fileExists, isOnClusterFs, settleReplacements } from '../util/cluster-files.ts';
import { createDirectory } from '../util/directory.ts';
import { LockedError, StateError } from '../util/errors.ts';
import { readRegularFile } from '../util/read-file.ts';
import { formatDuration, MINUTE_MS } from '../util/units.ts';

/** A power cut may cost pmxcfs its last writes, which is not worth an alert. */
const TOLERATED_LOSS_MS = 2 * MINUTE_MS;

/** Passes on what this node has recorded without quorum, and what the shared state has lost. */
export async function rejoin(context: ActContext, notifier: Notifier): Promise<void> {
  const { inventory, state, runtime, reporter } = context;
  await withQuorum(context, async () => {
    const lostMs = await mergeRecord(state, runtime);
    if (lostMs > TOLERATED_LOSS_MS)
      reporter.report({
        kind: 'note',
        level: 'warn',
        container: null,
        urgent: true,
        title: 'the shared state is outdated',
        text: `${state.dir} has gone back by ${formatDuration(lostMs)}, probably because an outdated node has replaced /etc/pve. Guest configs, pauses and inventory edits from that time may be lost. Run \`proxwarden status\`.`,
      });
    const outbox = openOutbox(recordDir(state.local), runtime);
    const unsent = outbox.waiting();
    // The isolation has ended, and with it all that this node has concluded about the others.
    for (const { notice, target } of unsent) {
      const to = inventory.notify.to.find(({ name }) => name === target);
      if (to !== undefined) notifier.add([{ ...asPast(notice), key: `${notice.key} ${target}` }], to);
    }
    outbox.settle(unsent, null);
  });
}

export async function updateRecord(context: ActContext): Promise<void> {
  const { state, runtime } = context;
  await withQuorum(context, async () => saveRecord(state, await hostBootTime(runtime), runtime));
}

export async function hostBootTime(runtime: ActContext['runtime']): Promise<number> {
  const upMs = (await runtime.machine?.())?.upMs ?? 0;
  return runtime.clock.now() - upMs;
}

/** A damaged record must not end the protection. */
async function withQuorum({ state, reporter }: ActContext, work: () => Promise<void>): Promise<void> {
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
