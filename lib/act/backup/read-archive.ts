/** Has a node read a whole archive through its root shell, and waits for the result. */

import type { Target } from '../../model/inventory/inventory.ts';
import { parseArchiveReading, type ArchiveReading } from '../../shell/read-archive.ts';
import { FailedError, rethrowUnlessRequestFailed, type PveError } from '../../util/errors.ts';
import { pollUntil } from '../../util/poll.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import { CancelledError } from '../operation/outcome.ts';
import { runShellCommand, shellOf } from '../operation/shell.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

const POLL_INTERVAL_MS = 5_000;
/** How long the read may go without progress, or its node without a response. */
const STALL_MS = 5 * MINUTE_MS;

/** `no-shell`: the root shell cannot be used. */
export type ReadResult =
  | Exclude<ArchiveReading, { kind: 'running' }>
  | { readonly kind: 'no-shell'; readonly error: PveError };

/**
 * Starts the read, or adopts the one that this operation has started. Throws FailedError if it stalls, and CancelledError
 * once `whyCancelled` has a reason.
 */
export async function readArchive(
  context: OperationContext,
  { cluster, node }: Target,
  volid: string,
  whyCancelled: () => Promise<string | null>,
): Promise<ReadResult> {
  const { op, runtime, signal } = context;
  const { clock } = runtime;
  const api = await quorateApi(context, cluster);
  const what = `the read of ${volid}`;
  const order = { kind: 'read-archive', volid, id: op.id } as const;
  const call = { shell: shellOf(context, cluster), nodes: [node], what, order };
  let progress: { readonly bytes: number; readonly at: number } | undefined;
  const poll = async (): Promise<ReadResult | null> => {
    let lost: PveError | undefined;
    try {
      const reading = parseArchiveReading(await runShellCommand(context, api, call));
      if (reading.kind !== 'running') return reading;
      if (reading.bytes !== null && reading.bytes > (progress?.bytes ?? 0))
        progress = { bytes: reading.bytes, at: clock.now() };
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      if (progress === undefined && error.outcome === 'not-sent') return { kind: 'no-shell', error };
      lost = error;
    }
    progress ??= { bytes: 0, at: clock.now() };
    const reason = await whyCancelled();
    if (reason !== null) throw new CancelledError(reason);
    if (clock.now() - progress.at < STALL_MS) return null;
    if (lost !== undefined) return { kind: 'no-shell', error: lost };
    throw new FailedError(`its read has made no progress for ${formatDuration(STALL_MS)}`);
  };
  const result = await pollUntil(clock, signal, {
    what,
    everyMs: POLL_INTERVAL_MS,
    limitMs: Infinity,
    read: poll,
    isDone: (value) => value !== null,
  });
  if (result === null) throw new FailedError(`${what} has no result`);
  return result;
}
