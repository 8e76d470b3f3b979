/**
 * Reports when the backup storage of a running restore stops responding. The task log does not show it: the backup
 * server's client waits without output for about 13 minutes, and then the restore continues or fails.
 */

import type { OperationContext } from './steps.ts';

/** Restores that take less than this are not watched. */
const POLL_INTERVAL_MS = 20_000;
const REPORT_AFTER_MS = 60_000;

/** Returns a function to call periodically during the restore. That function returns immediately and never throws. */
export function watchBackupStorage(
  { apis, runtime, reporter, op, signal }: OperationContext,
  { cluster, node, storage }: { readonly cluster: string; readonly node: string; readonly storage: string },
): () => void {
  const { clock } = runtime;
  let polledAt = clock.now();
  let isAsking = false;
  /** When the storage stopped responding; null while it responds. */
  let silentSince: number | null = null;
  let isReported = false;
  const warn = (text: string): void =>
    reporter.report({ kind: 'note', level: 'warn', container: op.container, text });

  async function ask(): Promise<void> {
    const begun = clock.now();
    try {
      await apis.get(cluster)?.activateStorage(node, storage, { signal, isCostly: true });
      if (isReported) warn(`${storage} responds again; the restore continues`);
      silentSince = null;
      isReported = false;
    } catch {
      if (signal?.aborted === true) return;
      silentSince ??= begun;
      if (isReported || clock.now() - silentSince < REPORT_AFTER_MS) return;
      isReported = true;
      warn(
        `the restore on ${node} is waiting for ${storage}, which has not responded for a minute; it continues automatically when the storage responds`,
      );
    }
  }

  return () => {
    if (isAsking || clock.now() - polledAt < POLL_INTERVAL_MS) return;
    isAsking = true;
    polledAt = clock.now();
    void ask().finally(() => {
      isAsking = false;
    });
  };
}
