/**
 * For `same-vmid`: a root shell on a quorate node moves the original's config aside within the cluster file system
 * (docs/dev/proxmox.md, “Data loss hazards”), so that nothing can start the original and the copy can take its vmid. The
 * disks remain. A rollback moves the config back, with its firewall file.
 */

import { knownMacs, NO_MACS, macMismatch } from '../../decide/backups/identity.ts';
import { copyName } from '../../decide/copies/names.ts';
import { configMoveObstacles, moveBackStep, movedPaths } from '../../decide/copies/same-vmid.ts';
import { isFresh } from '../../decide/proof/evidence.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { lineageMatchesGuest, parseLineage } from '../../model/copies/lineage.ts';
import type { FailoverAction, Copy } from '../../model/decision.ts';
import type { StepNote } from '../../model/step-note.ts';
import { toRun } from '../../model/steps/steps.ts';
import { withGuestDetails } from '../../observe/cluster/view-details.ts';
import { clusterView } from '../../observe/cluster/view.ts';
import type { PveApi } from '../../pve/api.ts';
import { configFacts, configFromText, type ConfigFacts } from '../../pve/replies/parse.ts';
import { advice } from '../../util/advice.ts';
import {
  BlockedError,
  FailedError,
  failedReadText,
  messageOf,
  rethrowUnlessRequestFailed,
} from '../../util/errors.ts';
import { pollForEffect } from '../operation/read-back.ts';
import { runShellCommand, shellNodes, shellOf } from '../operation/shell.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { proveOtherCopiesOff } from './prove-off.ts';

/** The path of the config that was moved aside, for messages. */
export function movedConfigText({ op }: Pick<OperationContext, 'op'>): string {
  return `/etc/pve/${op.data.moved?.to ?? ''}`;
}

/**
 * Checks, before anything is stopped, fenced or moved, that a root shell is available and that the config belongs to
 * the guest. Throws BlockedError.
 */
export async function checkConfigMovable(context: OperationContext, action: FailoverAction): Promise<string> {
  await readConfigByShell(context, action);
  return `the config of ${copyName(action.from, context.guest.cluster)} is verified and can be moved aside`;
}

/**
 * Moves the config, after a fresh proof that the source is stopped or fenced. Idempotent. Throws
 * BlockedError.
 */
export async function moveConfig(context: OperationContext, action: FailoverAction): Promise<string> {
  const { op, operations, runtime } = context;
  const { from } = action;
  const api = await quorateApi(context, from.cluster);
  const at = await nodeOf(api, from.vmid, context);
  let proof = 'moved before the interruption';
  if (at !== null || op.data.moved === null) {
    if (at !== from.node)
      throw new BlockedError(
        `${guestLabel(from)} is ${at === null ? 'missing from the cluster' : `on ${at}`}, but was expected on ${from.node}; its config was not moved`,
      );
    const { sha1 } = await readConfigByShell(context, action);
    const proven = await proveOtherCopiesOff(context, action);
    proof = proven.note;
    if (!action.sourceAlive && proven.answers)
      throw new BlockedError(
        `${from.node} is back online with data newer than the backup; the config was not moved`,
      );
    if (!isFresh(proven.at, runtime.clock.now()))
      throw new BlockedError('the proof that the original is down expired before the config could be moved');
    op.data.moved = { ...movedPaths(op, from), sha1, askedAt: runtime.clock.now() };
    operations.save(op);
  }
  await moveAndVerify(context, action, api);
  return `${proof}; the config of ${guestLabel(from)} is now in ${movedConfigText(context)}, and its disks on ${from.node} are unchanged`;
}

/** Requests the journaled move, and verifies that the vmid is no longer listed on its node. */
async function moveAndVerify(context: OperationContext, action: FailoverAction, api: PveApi): Promise<void> {
  const { op } = context;
  const { moved } = op.data;
  if (moved === null) throw new Error(`bug: ${op.id} has no move in its journal`);
  const { vmid, node } = action.from;
  const what = `move of the config of ${guestLabel(action.from)}`;
  const forget = (): void => void (op.data.moved = null);
  let cause: unknown;
  try {
    await runShellCommand(context, api, {
      shell: shellOf(context, action.from.cluster, 'failover.identity: same-vmid'),
      nodes: await shellNodes(context, api, action.from),
      what,
      order: { kind: 'move-config', from: moved.from, to: moved.to, sha1: moved.sha1 },
    });
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    if (error.outcome === 'not-sent') {
      // An earlier run may have moved it. Unless it is still listed, keep the move journaled for the rollback.
      if ((await nodeOf(api, vmid, context)) === node) forget();
      throw new BlockedError(messageOf(error), { hint: error.hint, cause: error });
    }
    cause = error;
  }
  const gone = await pollForEffect(context, {
    sentAt: moved.askedAt,
    what,
    cause,
    poll: async () => ((await nodeOf(api, vmid, context)) === node ? null : true),
  });
  if (gone === true) return;
  forget();
  throw new BlockedError(
    `${guestLabel(action.from)} is still on ${node}${cause === undefined ? '' : `: ${messageOf(cause)}`}`,
    { cause },
  );
}

/**
 * Moves the config back if the vmid is free. Idempotent, even if it is unknown whether the first move happened. Throws
 * BlockedError if the config cannot be moved back.
 */
export async function moveConfigBack(
  context: OperationContext,
  from: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>,
): Promise<StepNote> {
  const { op, operations } = context;
  const { moved } = op.data;
  if (moved === null) return { note: 'the config was not moved', result: 'skipped' };
  const { cluster, node, vmid } = from;
  const api = await quorateApi(context, cluster);
  const what = `move of the config of ${guestLabel(from)} back to ${node}`;
  const isBack = async (): Promise<true | null> =>
    (await nodeOf(api, vmid, context)) === node ? true : null;
  const done = (text: string): string => {
    op.data.moved = null;
    return text;
  };
  if ((await isBack()) === true) {
    // The first move may still be in flight.
    const gone = await pollForEffect(context, {
      sentAt: moved.askedAt,
      what: `move of the config of ${guestLabel(from)}`,
      poll: async () => ((await isBack()) === true ? null : true),
    });
    if (gone === null) return done(`the config of ${guestLabel(from)} is on ${node}`);
  }
  const at = await nodeOf(api, vmid, context);
  if (at !== null)
    throw new BlockedError(
      `vmid ${vmid} is in use on ${at}, so the config of ${op.container} stays in ${movedConfigText(context)}`,
      {
        hint: advice`when the vmid is free, run ${moveBackStep(moved, vmid)} on any node`,
      },
    );
  operations.assertLease(op);
  const sentAt = context.runtime.clock.now();
  let cause: unknown;
  try {
    await runShellCommand(context, api, {
      shell: shellOf(context, cluster, 'failover.identity: same-vmid'),
      nodes: await shellNodes(context, api, from),
      what,
      order: { kind: 'move-config', from: moved.to, to: moved.from, sha1: moved.sha1 },
    });
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    if (error.outcome === 'not-sent')
      throw new BlockedError(
        `${messageOf(error)}; the config of ${op.container} stays in ${movedConfigText(context)}`,
        { hint: advice`${toRun(moveBackStep(moved, vmid))} on any node`, cause: error },
      );
    cause = error;
  }
  if ((await pollForEffect(context, { sentAt, what, cause, poll: isBack })) === true)
    return done(`the config of ${guestLabel(from)} is back on ${node}`);
  throw new FailedError(
    `cannot move the config of ${guestLabel(from)} back to ${node}${cause === undefined ? '' : ` (${messageOf(cause)})`}; it is still in ${movedConfigText(context)}`,
    { cause },
  );
}

/**
 * Reads the current config through a root shell, because the API cannot read it for a failed node. Throws BlockedError.
 */
async function readConfigByShell(
  context: OperationContext,
  action: FailoverAction,
): Promise<{ readonly sha1: string }> {
  const { op, guest, inventory, runtime, signal, timeouts } = context;
  const { from } = action;
  const api = await quorateApi(context, from.cluster);
  const cluster = inventory.clusters[from.cluster];
  if (cluster === undefined) throw new BlockedError(`cluster ${from.cluster} is no longer in the inventory`);
  const deps = { api, cluster, runtime, signal, timeouts };
  const view = await withGuestDetails(await clusterView(deps), [from], deps);
  let text: string;
  try {
    text = await runShellCommand(context, api, {
      shell: shellOf(context, from.cluster, 'failover.identity: same-vmid'),
      nodes: await shellNodes(context, api, from),
      what: `reading the config of ${guestLabel(from)}`,
      order: { kind: 'read-config', path: movedPaths(op, from).from },
    });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    throw new BlockedError(messageOf(error), { hint: error.hint, cause: error });
  }
  const [, sha1] = /^([0-9a-f]{40})\b/.exec(text) ?? [];
  const facts = configFacts(configFromText(text.slice(text.indexOf('\n') + 1)));
  const record = context.state.read().containers[guest.name];
  const macs = knownMacs(guest, from, { clusters: { [view.cluster]: view } }, record);
  const isReplicated = (await replicatedVmids(api, context)).includes(from.vmid);
  const obstacles = [
    ...(sha1 === undefined ? ['its checksum could not be read'] : []),
    ...configMismatches(facts, { from, name: guest.name, macs }),
    ...configMoveObstacles({
      guest,
      current: from,
      view,
      cluster,
      config: facts.config,
      isReplicated,
    }).map((o) => o.what),
  ];
  if (sha1 === undefined || obstacles.length > 0)
    throw new BlockedError(
      `cannot move aside the config of ${guestLabel(from)} on ${from.node}: ${obstacles.join('; ')}`,
      { hint: `fix this, or set failover.identity: new-vmid for ${guest.name}` },
    );
  return { sha1 };
}

/**
 * The reasons why the file is not the config of the decided copy; empty if it is. Without a network interface, netstat
 * could never show the copy as running.
 */
function configMismatches(
  facts: ConfigFacts,
  { from, name, macs }: { from: Copy; name: string; macs: readonly string[] },
): string[] {
  const other = macs.length === 0 ? NO_MACS : macMismatch(facts.macs, macs);
  const line = parseLineage(facts.description);
  // A lineage line for another location came from a manually restored archive, and does not describe this guest.
  const own = line !== null && lineageMatchesGuest(line, from) ? line : null;
  // The file may have an earlier name of the guest.
  const fits = from.epoch === 0 ? own === null : own?.epoch === from.epoch;
  return [
    ...(other === null ? [] : [other]),
    ...(fits ? [] : [`its notes do not identify it as generation ${from.epoch} of ${name}`]),
  ];
}

async function replicatedVmids(api: PveApi, { signal }: OperationContext): Promise<number[]> {
  try {
    const jobs = await api.inspect.replicationJobs({ signal });
    return jobs.flatMap(({ vmid, enabled }) => (enabled ? [vmid] : []));
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    throw new BlockedError(failedReadText('the replication jobs', error), { cause: error });
  }
}

/** The node on which the cluster lists a vmid; null if it is not listed. */
async function nodeOf(api: PveApi, vmid: number, { signal }: OperationContext): Promise<string | null> {
  const { guests } = await api.resources({ signal });
  return guests.find((g) => g.vmid === vmid)?.node ?? null;
}
