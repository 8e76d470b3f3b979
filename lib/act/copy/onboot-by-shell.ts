/**
 * Keeps an original on a failed node stopped without an HA autostart block: a root shell on an online node writes
 * `onboot: 0` into its config, with a note of the old value (docs/dev/proxmox.md). An HA entry would arm the watchdog of
 * the recovered node. If the other of two nodes then failed, the recovered node would reset itself.
 */

import { isSameLocation } from '../../decide/copies/clusters-and-vmids.ts';
import { allCopies, copiesOf } from '../../decide/copies/find-copies.ts';
import { decideRetirement } from '../../decide/proof/autostart-block.ts';
import { proofOf } from '../../decide/proof/proof.ts';
import { configPath, guestLabel, isHaSidOf } from '../../model/cluster/guest-kind.ts';
import { fencesOf } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { withViews } from '../../model/cluster/reading.ts';
import { formatOnbootNote, parseOnbootNote, type OnbootNote } from '../../model/copies/onboot-note.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import { configFacts, configFromText } from '../../pve/replies/parse.ts';
import {
  FailedError,
  messageOf,
  PveError,
  rethrowUnlessExpected,
  rethrowUnlessStepFailed,
} from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import { runShellCommand, shellNodes, shellOf } from '../operation/shell.ts';
import type { OperationContext } from '../operation/steps.ts';

type CopyLocation = Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>;
type CallerContext = ActContext & { readonly op?: Operation };

/** Journaled in place of the HA group or rule that binds an HA autostart block. */
export const BLOCKED_BY_SHELL = 'onboot';

const TRIES = 4;
const HANG_TIMEOUT_MS = 10_000;

interface OnbootConfig {
  readonly sha1: string;
  readonly onboot: boolean;
  readonly note: OnbootNote | null;
}

/**
 * Clears onboot for an original whose node is proven powered off. The start gate reads it back. Returns a message, or
 * null if this is impossible and an HA autostart block is needed. Idempotent.
 */
export async function disableOnbootByShell(
  context: OperationContext,
  api: PveApi,
  original: Copy,
): Promise<string | null> {
  const { op, operations, inventory, reporter, signal } = context;
  const { cluster, node } = original;
  if ((inventory.clusters[cluster]?.shell ?? null) === null || fencesOf(inventory, original).length === 0)
    return null;
  // Keep an existing HA autostart block. An HA entry that is not ours rules this method out too.
  if ((await api.haResources({ signal })).some(({ sid }) => isHaSidOf(sid, original.vmid))) return null;
  const { guard } = op.data;
  if (guard !== null) op.data.guard = { ...guard, group: BLOCKED_BY_SHELL };
  try {
    const isOff = await retryDroppedConnections(context, async () => {
      const before = await readOnbootConfig(context, api, original);
      const by = before.note?.by ?? [];
      if (!before.onboot && by.includes(op.id)) return true;
      if (!(await isPoweredOff(context, original))) return false;
      operations.save(op);
      const was = before.onboot || (before.note?.was ?? false);
      const note = { was, by: [...new Set([...by, op.id])] };
      await writeOnbootConfig(context, api, original, before, { onboot: false, note });
      return true;
    });
    if (!isOff) op.data.guard = guard;
    return isOff
      ? `${guestLabel(original)} now has onboot=0 and stays stopped when ${node} is back online`
      : null;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    // If the outcome is unknown, the write may have succeeded, and a rollback must revert it.
    if (!(error instanceof PveError) || error.outcome !== 'unknown') op.data.guard = guard;
    const text = `${guestLabel(original)} gets an HA autostart block because onboot=0 could not be set: ${messageOf(error)}`;
    reporter.report({ kind: 'note', level: 'info', container: op.container, text });
    return null;
  }
}

/**
 * Retries when sshd drops a connection, as it may when ten arrive at once (MaxStartups). A connection that hangs is not
 * retried.
 */
async function retryDroppedConnections<T>({ runtime }: CallerContext, work: () => Promise<T>): Promise<T> {
  const begun = runtime.clock.now();
  for (let attempt = 1; ; attempt += 1)
    try {
      return await work();
    } catch (error) {
      const isDropped = error instanceof PveError && error.outcome === 'unknown';
      if (!isDropped || attempt === TRIES || runtime.clock.now() - begun > HANG_TIMEOUT_MS) throw error;
    }
}

/**
 * Whether the node is proven powered off. A node that may still be up would keep running its guests, and only an HA
 * autostart block would stop them when it becomes reachable again.
 */
async function isPoweredOff(context: OperationContext, original: Copy): Promise<boolean> {
  const { guest, inventory, runtime, state } = context;
  // The original's addresses were just checked, and are checked again before the start.
  const observeOptions = { services: false, backups: false, suspects: [original] };
  const observation = await observeGuestFresh(context, guest, observeOptions);
  const { level } = proofOf({
    copy: original,
    observation,
    probes: [],
    inventory,
    state: state.read(),
    now: runtime.clock.now(),
  });
  return level === 3;
}

/**
 * Just before a start, adds to the observation which other copies on unresponsive nodes have onboot=0, if nothing else
 * keeps them stopped. A value that cannot be read stays unknown. `from`: a copy that may be missing from the resource
 * lists.
 */
export async function withOnbootOff(
  context: CallerContext,
  guest: ProtectedGuest,
  before: Observation,
  from: Copy | null,
): Promise<Observation> {
  let observation = before;
  const { apis, inventory, state, signal } = context;
  const known = state.read();
  const seen = allCopies(copiesOf(guest, observation, known.containers[guest.name]));
  const all = from === null || seen.some((copy) => isSameLocation(copy, from)) ? seen : [...seen, from];
  for (const copy of all) {
    const { cluster, node, vmid } = copy;
    const view = observation.clusters[cluster];
    const api = apis.get(cluster);
    if (view === undefined || view.via === null || api === undefined || apiResponds(view, node)) continue;
    if ((inventory.clusters[cluster]?.shell ?? null) === null || copy.phase === 'restored') continue;
    if (decideRetirement(guest, copy, view, false, { state: known, observation }).settled) continue;
    try {
      const { onboot } = await retryDroppedConnections(context, () => readOnbootConfig(context, api, copy));
      if (onboot) continue;
      const onbootOff = [...(view.onbootOff ?? []), { node, vmid }];
      observation = withViews(observation, { ...view, onbootOff });
    } catch (error) {
      rethrowUnlessExpected(error, signal);
      const guard = context.op?.data.guard;
      if (guard?.group !== BLOCKED_BY_SHELL || !isHaSidOf(guard.sid, vmid)) continue;
      const onbootUnread = [...(view.onbootUnread ?? []), { node, vmid, why: error.message }];
      observation = withViews(observation, { ...view, onbootUnread });
    }
  }
  return observation;
}

/** Reads an original's config through a root shell. Throws PveError. */
export async function readOnbootConfig(
  context: CallerContext,
  api: PveApi,
  original: CopyLocation,
): Promise<OnbootConfig> {
  const text = await runShellCommand(context, api, {
    shell: shellOf(context, original.cluster),
    nodes: await shellNodes(context, api, original),
    what: `reading the config of ${guestLabel(original)}`,
    order: { kind: 'read-config', path: configPath(original.node, original) },
  });
  const [, sha1] = /^([0-9a-f]{40})\b/.exec(text) ?? [];
  if (sha1 === undefined) throw new FailedError(`cannot read the config of ${guestLabel(original)}`);
  const { onboot, description } = configFacts(configFromText(text.slice(text.indexOf('\n') + 1)));
  return { sha1, onboot, note: parseOnbootNote(description) };
}

/** Writes an original's onboot and note through a root shell. Throws PveError. */
export async function writeOnbootConfig(
  context: OperationContext,
  api: PveApi,
  original: CopyLocation,
  { sha1 }: OnbootConfig,
  { onboot, note }: Pick<OnbootConfig, 'onboot' | 'note'>,
): Promise<void> {
  context.operations.assertLease(context.op);
  await runShellCommand(context, api, {
    shell: shellOf(context, original.cluster),
    nodes: await shellNodes(context, api, original),
    what: `change of onboot for ${guestLabel(original)}`,
    order: {
      kind: 'set-onboot',
      path: configPath(original.node, original),
      sha1,
      onboot,
      note: note === null ? '' : formatOnbootNote(note),
    },
  });
}
