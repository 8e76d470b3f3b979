/** After a write with an unknown result, reads the cluster's state back before doing anything else. */

import { guestLabel, type GuestRef } from '../../model/cluster/guest-kind.ts';
import type { Operation } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import { isTagRefused, isUnstartableConfig } from '../../pve/http/failure.ts';
import { FailedError, messageOf, PveError, StateError } from '../../util/errors.ts';
import { retryWhileConfigLocked } from './config-lock.ts';
import type { ActContext } from './context.ts';
import { requestProtection } from './snapshot-lock.ts';
import { quorateApi } from './steps.ts';

/**
 * How long a request may be in flight in the daemons between this host and the node. PVE's proxy gives up on an
 * unresponsive node after 30 s, and a write waits about 8 s for the cluster file system (docs/dev/proxmox.md, “Errors”). A
 * write that has had no effect after twice the proxy's timeout will have none.
 */
const MAX_IN_FLIGHT_MS = 60_000;
const POLL_INTERVAL_MS = 2_000;
/** A single poll could come just before the task is listed. */
const MIN_POLLS = 2;
/** Failed reads prove nothing. After this time without a successful one, the wait ends. */
const UNREACHABLE_TIMEOUT_MS = 60_000;

interface EffectPoll<T> {
  /** When the write was sent, in epoch ms on this host's clock. */
  readonly sentAt: number;
  /** The effect that the write would have: `vzstart of CT 101 on pve1`. */
  readonly what: string;
  /** Why the write's result is not known. */
  readonly cause?: unknown;
  /** Reads the current state; null if there is no sign of the effect. */
  readonly poll: () => Promise<T | null>;
}

/**
 * Waits for the effect of a write and returns it, or null once it is proven that there is none. Throws PveError
 * (`unknown`) if reads fail for a minute, and the error of `poll` if it is refused. Throws immediately when the signal
 * aborts.
 */
export async function pollForEffect<T>(
  { runtime, signal }: Pick<ActContext, 'runtime' | 'signal'>,
  { sentAt, what, cause, poll }: EffectPoll<T>,
): Promise<T | null> {
  const { clock } = runtime;
  const begun = clock.now();
  // If the clock was set back meanwhile, the wait must not be longer than after a fresh request.
  const until = Math.min(sentAt + MAX_IN_FLIGHT_MS, begun + MAX_IN_FLIGHT_MS);
  let lastResponseAt = begun;
  for (let polls = 0; ;) {
    try {
      const found = await poll();
      if (found !== null) return found;
      polls += 1;
      lastResponseAt = clock.now();
      if (polls >= MIN_POLLS && clock.now() >= until) return null;
    } catch (error) {
      if (signal?.aborted === true || !isUnreachableError(error)) throw error;
      if (clock.now() - lastResponseAt >= UNREACHABLE_TIMEOUT_MS)
        throw new PveError(
          `cannot determine whether the ${what} took effect${cause === undefined ? '' : ` (${messageOf(cause)})`}: ${messageOf(error)}`,
          { outcome: 'unknown', hint: 'check the result in Proxmox VE before you continue', cause: error },
        );
    }
    await clock.sleep(POLL_INTERVAL_MS, signal);
  }
}

/** Whether the error leaves the result unknown: there was no response, or no quorate endpoint to query. */
function isUnreachableError(error: unknown): boolean {
  if (error instanceof PveError) return error.outcome !== 'refused';
  return error instanceof FailedError && !(error instanceof StateError);
}

interface VerifiedWrite {
  readonly api: PveApi;
  readonly what: string;
  readonly write: () => Promise<void>;
  /** Whether the write has taken effect. */
  readonly isApplied: () => Promise<boolean>;
}

/** The sender of a write: an operation, whose lease is checked just before each request, or a single manual action. */
export type WriteContext = ActContext & { readonly op?: Operation };

/**
 * Sends a write that starts no task, and reads its effect back if the response is lost. If the write is proven to have
 * had no effect, it is retried once, possibly through another endpoint. A repeated write is harmless: it sets a state,
 * or is refused if that state is already set. Throws PveError with the server's response, or if the result cannot be
 * determined. Throws LockedError if another process has taken over the operation.
 */
export async function writeAndVerify(
  context: WriteContext,
  { api, what, write, isApplied }: VerifiedWrite,
): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    const sentAt = context.runtime.clock.now();
    if (context.op !== undefined) context.operations.assertLease(context.op);
    try {
      return await write();
    } catch (error) {
      if (isUnstartableConfig(error) && (await isApplied())) return;
      if (!(error instanceof PveError) || error.outcome === 'refused') throw error;
      const poll = async (): Promise<true | null> => ((await isApplied()) ? true : null);
      const found =
        error.outcome === 'unknown' && (await pollForEffect(context, { sentAt, what, cause: error, poll }));
      if (found === true) return;
      if (attempt > 1) throw error;
    }
    // The endpoint may be the problem, so another one may be chosen.
    await quorateApi(context, api.cluster);
  }
}

/** Changes a guest's configuration, and reads it back if the response is lost. Throws PveError. */
export async function setConfig(
  context: WriteContext,
  api: PveApi,
  { node, ...guest }: GuestRef & { readonly node: string },
  changes: Parameters<PveApi['setConfig']>[2],
): Promise<void> {
  const { signal } = context;
  const { vmid } = guest;
  await writeAndVerify(context, {
    api,
    what: `config change of ${guestLabel(guest)} on ${node}`,
    write: () =>
      retryWhileConfigLocked(context, { ...guest, node, cluster: api.cluster }, () =>
        api.setConfig(node, vmid, changes, { signal }),
      ),
    isApplied: async () => {
      const now = await api.guestDetail(node, vmid, { signal });
      return (
        (changes.onboot === undefined || changes.onboot === now.onboot) &&
        (changes.protection === undefined || changes.protection === now.protection) &&
        (changes.tags === undefined || normalizeTags(changes.tags) === normalizeTags(now.tags)) &&
        now.config.devices.every(({ key }) => changes.deleteDevices?.includes(key) !== true) &&
        // PVE adds a line break at the end.
        (changes.description === undefined || changes.description.trimEnd() === now.description.trimEnd())
      );
    },
  });
}

/** Sets a guest's tags. Nothing depends on them, so a missing privilege is ignored. Other failures throw PveError. */
export async function setTags(
  context: WriteContext,
  api: PveApi,
  at: GuestRef & { readonly node: string },
  tags: string[],
): Promise<void> {
  try {
    await setConfig(context, api, at, { tags });
  } catch (error) {
    if (!isTagRefused(error)) throw error;
  }
}

/** Normalizes tags as PVE does: sorted and lowercase. */
function normalizeTags(tags: readonly string[]): string {
  return [...new Set(tags.map((tag) => tag.toLowerCase()))].toSorted().join(';');
}

/** Sets or clears a backup's protection, and reads it back if the response is lost. Throws PveError. */
export async function setProtection(
  context: WriteContext,
  api: PveApi,
  { node, storage, volid }: { readonly node: string; readonly storage: string; readonly volid: string },
  on: boolean,
): Promise<void> {
  const { signal } = context;
  await writeAndVerify(context, {
    api,
    what: `${on ? 'protection' : 'removal of the protection'} of ${volid}`,
    write: () => requestProtection(api, { node, volid }, on, signal),
    isApplied: async () =>
      (await api.backups(node, storage, { signal })).some((b) => b.volid === volid && b.protected === on),
  });
}
