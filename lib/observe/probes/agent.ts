/** The agent probe: whether the system in a virtual machine is up, as its guest agent says through the cluster's API. */
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { GuestProbe } from '../../model/inventory/probe.ts';
import { isAgentUnresponsive } from '../../pve/resources/agent.ts';
import { ProbeError, type Attempt, type AttemptOutcome } from './attempt.ts';

/** Rejects with ProbeError. Only if the node itself says that the agent is silent, that speaks against the machine. */
export async function agentAttempt(
  spec: GuestProbe,
  { deps, signal, markAlive, setWaitReason }: Attempt,
): Promise<AttemptOutcome> {
  if (deps.pingAgent === undefined) throw new ProbeError('no cluster can be asked from here', false, true);
  setWaitReason('no node has said whether its guest agent answers');
  try {
    await deps.pingAgent(spec, signal);
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    const isUnresponsive = isAgentUnresponsive(error);
    throw new ProbeError(
      isUnresponsive ? 'the guest agent does not answer' : messageOf(error),
      false,
      !isUnresponsive,
    );
  }
  markAlive();
  return { ok: true };
}
