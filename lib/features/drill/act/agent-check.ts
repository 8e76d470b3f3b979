/** Runs a check inside a VM's test copy through the guest agent, using programs in the guest. */

import type { AttemptCopy } from '../../../model/copies/attempt-copy.ts';
import type { ProbeSpec } from '../../../model/inventory/probe.ts';
import { isAgentUnresponsive, type AgentExecResult, type GuestAgent } from '../../../pve/resources/agent.ts';
import type { Clock } from '../../../util/clock.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { pollUntil } from '../../../util/poll.ts';
import {
  lacksOption,
  checkProgramsFor,
  type CheckOutcome,
  type CheckProgram,
} from '../decide/agent-programs.ts';

/** The message when the copy's system is not up, or has no running agent. */
export const AGENT_NOT_RESPONDING = 'its guest agent does not respond';

/** The programs also have their own, shorter timeouts. */
const PROGRAM_TIMEOUT_MS = 20_000;
const POLL_INTERVAL_MS = 500;
/** The shell's exit code for a missing program. */
const NOT_FOUND = 127;

interface AgentContext {
  readonly agent: GuestAgent;
  readonly copy: AttemptCopy;
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
}

/** Throws when the signal aborts, and for errors that don't come from the API. */
export async function checkViaAgent(via: AgentContext, spec: ProbeSpec): Promise<CheckOutcome> {
  let failure: string | null = null;
  const { agent, copy, signal } = via;
  try {
    if (spec.kind === 'agent') await agent.ping(copy.node, copy.vmid, { signal });
    for (const programs of checkProgramsFor(spec)) {
      const message = await runFirstAvailable(via, programs);
      if ('unable' in message || message.flaw === null) return message;
      failure = message.flaw;
    }
    return { flaw: failure };
  } catch (error) {
    rethrowUnlessRequestFailed(error, via.signal);
    if (isAgentUnresponsive(error)) return { flaw: AGENT_NOT_RESPONDING, isAgentSilent: true };
    return error.outcome === 'refused' ? { unable: messageOf(error) } : { flaw: messageOf(error) };
  }
}

/** Runs the check with the first program that the guest has. */
async function runFirstAvailable(
  via: AgentContext,
  programs: readonly CheckProgram[],
): Promise<CheckOutcome> {
  for (const { command, read } of programs) {
    // The API takes five seconds to fail on a missing program, so run it through a shell. Windows has no sh.
    const ended = (await run(via, ['sh', '-c', 'exec "$@"', 'sh', ...command])) ?? (await run(via, command));
    if (ended !== null && ended.exitCode !== NOT_FOUND && !lacksOption(ended)) return read(ended);
  }
  const names = new Set(programs.map(({ command: [name] }) => name));
  return { unable: `the guest has neither ${[...names].join(' nor ')}` };
}

/** Null: the copy's system has no such program. */
async function run(
  { agent, copy, clock, signal }: AgentContext,
  command: readonly string[],
): Promise<AgentExecResult | null> {
  const { node, vmid } = copy;
  const pid = await agent.run(node, vmid, command, { signal });
  if (pid === null) return null;
  const ended = await pollUntil(clock, signal, {
    what: 'a check in the guest to end',
    everyMs: POLL_INTERVAL_MS,
    limitMs: PROGRAM_TIMEOUT_MS,
    read: () => agent.execStatus(node, vmid, pid, { signal }),
    isDone: (result) => result !== null,
  });
  return ended ?? { exitCode: -1, stdout: '', stderr: 'no response' };
}
