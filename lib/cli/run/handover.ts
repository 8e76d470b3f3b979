/** Passes an operation from one process to another: `--detach` starts the second while the first still owns it. */
import { takeOverOperation } from '../../act/failover/execute.ts';
import type { ActContext } from '../../act/operation/context.ts';
import { LockedError, messageOf } from '../../util/errors.ts';
import type { Operation } from '../../model/operation.ts';
import type { Invocation } from '../command.ts';
import { type CommonArgs, directoryFlags } from '../directories.ts';

/** Set for a process that has to take over an operation from its parent. */
const HANDOVER_VARIABLE = 'PROXWARDEN_HANDOVER';

/** The parent process may still be sending notifications. */
const WAIT_MS = 120_000;
const POLL_MS = 500;

/**
 * Starts a process for each operation. Call this last: the new process waits for this one, which holds the leases, to
 * exit. Returns any errors; the next run then takes those operations over.
 */
export async function handOver(
  operations: readonly Operation[],
  args: CommonArgs,
  invocation: Invocation,
): Promise<string[]> {
  const problems: string[] = [];
  for (const { id, container } of operations) {
    const argv = ['failover', container, '--resume', id, ...directoryFlags(args, invocation)];
    try {
      await invocation.runtime.detach(argv, { [HANDOVER_VARIABLE]: '1' });
    } catch (error) {
      problems.push(
        `cannot start a background process for ${id} (${container}): ${messageOf(error)}; the next run resumes the operation`,
      );
    }
  }
  return problems;
}

/** Takes the operation over. During a handover, first waits for its owner to exit. Throws LockedError. */
export async function takeOverWhenFree(context: ActContext, op: Operation): Promise<void> {
  const { runtime, signal } = context;
  const waitMs = runtime.env[HANDOVER_VARIABLE] === undefined ? 0 : WAIT_MS;
  for (let waited = 0; ; waited += POLL_MS) {
    try {
      await takeOverOperation(context, op);
      return;
    } catch (error) {
      if (!(error instanceof LockedError) || waited >= waitMs) throw error;
      await runtime.clock.sleep(POLL_MS, signal);
    }
  }
}
