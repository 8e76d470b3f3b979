/** The agent check: whether a virtual machine's OS is up, as reported by its guest agent through the cluster's API. */

import type { GuestProbe } from '../../model/inventory/probe.ts';
import { isAgentUnresponsive } from '../../pve/resources/agent.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { ProbeError, type Attempt, type AttemptOutcome } from './attempt.ts';

/**
 * Rejects with ProbeError. It counts against the VM only if the node itself reports that the agent does not respond.
 */
export async function agentAttempt(
  spec: GuestProbe,
  { deps, signal, markAlive, setWaitReason }: Attempt,
): Promise<AttemptOutcome> {
  if (deps.pingAgent === undefined)
    throw new ProbeError('no cluster API is available for this check', false, true);
  setWaitReason('no node reported the status of the guest agent');
  try {
    await deps.pingAgent(spec, signal);
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    const isUnresponsive = isAgentUnresponsive(error);
    throw new ProbeError(
      isUnresponsive ? 'the guest agent does not respond' : messageOf(error),
      false,
      !isUnresponsive,
    );
  }
  markAlive();
  return { ok: true };
}
