/** Reads the world back after a write whose result is not known, before anything else is done. */
import { guestLabel, type GuestRef } from '../../model/cluster/guest-kind.ts';
import { FailedError, messageOf, PveError, StateError } from '../../util/errors.ts';
import type { Operation } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import { isTagRefused } from '../../pve/http/failure.ts';
import type { ActContext } from './context.ts';
import { retryWhileConfigLocked } from './config-lock.ts';
import { quorateApi } from './steps.ts';

/**
 * How long a request may be under way, held by the daemons between here and the node. PVE's own proxy gives a silent node up
 * after 30 s, and a write waits some 8 s for the cluster's file system (PROXMOX.md, “Errors”). If there is no effect after
 * twice as long, there won't be one.
 */
const MAX_IN_FLIGHT_MS = 60_000;
const POLL_INTERVAL_MS = 2_000;
/** A single look could come right before the task is listed. */
const MIN_POLLS = 2;
/** Failed reads prove nothing. After this time without a successful one, the wait ends. */
const UNREACHABLE_TIMEOUT_MS = 60_000;

interface EffectPoll<T> {
  /** When the write was sent, epoch ms of the runner. */
  readonly sentAt: number;
  /** The effect that the write would have: `vzstart of CT 101 on pve1`. */
  readonly what: string;
  /** Why the write's result is not known. */
  readonly cause?: unknown;
  /** Reads the world; null: there is no sign of the effect. */
  readonly poll: () => Promise<T | null>;
}

/**
 * Waits for the effect of a write, and returns it, or null when it is proven that there is none. Throws PveError (`unknown`)
 * when the world could not be read for a minute, the error of `look` when it is refused, and at once when the signal aborts.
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
          `ProxWarden does not know whether the ${what} was carried out${cause === undefined ? '' : ` (${messageOf(cause)})`}: ${messageOf(error)}`,
          { outcome: 'unknown', hint: 'look there before anything else is done', cause: error },
        );
    }
    await clock.sleep(POLL_INTERVAL_MS, signal);
  }
}

/** Whether the error means that nothing was learnt: there was no answer, or nobody with quorum to ask. */
function isUnreachableError(error: unknown): boolean {
  if (error instanceof PveError) return error.outcome !== 'refused';
  return error instanceof FailedError && !(error instanceof StateError);
}

interface VerifiedWrite {
  readonly api: PveApi;
  readonly what: string;
  readonly write: () => Promise<void>;
  /** Whether the world is as the write makes it. */
  readonly isApplied: () => Promise<boolean>;
}

/** The sender of a write: an operation, whose lease is read right before each request, or a person's single step. */
export type WriteContext = ActContext & { readonly op?: Operation };

/**
 * Sends a write that starts no task, and reads its effect back when the answer is lost. If it is proven that there was none,
 * the write is sent a second time, perhaps through another endpoint, but not a third time. A repeated write does no harm: it
 * sets a state, or is refused if that is there already. Throws PveError with the server's answer, or when the result can't be
 * learnt; LockedError when another process has taken over the operation meanwhile.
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

/** Changes a container's configuration, and reads it back when the answer is lost. Throws PveError. */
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
    what: `change of the configuration of ${guestLabel(guest)} on ${node}`,
    write: () => retryWhileConfigLocked(context, () => api.setConfig(node, vmid, changes, { signal })),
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

/**
 * Sets a container's tags, if the token may. Nothing depends on them, so a missing right is ignored. Throws PveError for any
 * other reason.
 */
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

/** Normalises tags as PVE does: sorted, and in small letters. */
function normalizeTags(tags: readonly string[]): string {
  return [...new Set(tags.map((tag) => tag.toLowerCase()))].toSorted().join(';');
}

/** Protects a backup or lifts its protection, and reads it back when the answer is lost. Throws PveError. */
export async function setProtection(
  context: WriteContext,
  api: PveApi,
  { node, storage, volid }: { readonly node: string; readonly storage: string; readonly volid: string },
  on: boolean,
): Promise<void> {
  const { signal } = context;
  await writeAndVerify(context, {
    api,
    what: `${on ? 'protection' : 'release'} of ${volid}`,
    write: () => api.protectBackup(node, volid, on, { signal }),
    isApplied: async () =>
      (await api.backups(node, storage, { signal })).some((b) => b.volid === volid && b.protected === on),
  });
}
