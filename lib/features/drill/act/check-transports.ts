/**
 * Transports that run checks against a network-isolated test copy. For a container, a root shell runs them inside the
 * copy's network namespace. For a VM, the guest agent runs them; failing that, a root shell probes the copy's real
 * address in a network that has no other machine.
 */

import { isIP } from 'node:net';
import { resolveNodeAddress } from '../../../act/operation/shell.ts';
import { quorateApi, type OperationContext, type Step } from '../../../act/operation/steps.ts';
import type { AttemptCopy } from '../../../model/copies/attempt-copy.ts';
import { ownDataOf } from '../../../model/operation.ts';
import type { ShellCommand } from '../../../model/runtime.ts';
import { warning, type StepNote } from '../../../model/step-note.ts';
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { plainText } from '../../../util/text.ts';
import { checkProgramsFor, type CheckOutcome } from '../decide/agent-programs.ts';
import { isolatedCheckFailure, type IsolatedCheck } from '../decide/isolated-checks.ts';
import { checkViaAgent } from './agent-check.ts';
import type { DrillPlan } from './plan.ts';

export interface CheckTransport {
  readonly supports: (question: IsolatedCheck) => boolean;
  readonly ask: (question: IsolatedCheck) => Promise<CheckOutcome>;
  /** The copy's own address is not known, so a failed check may have gone to another machine. */
  readonly isVague: boolean;
}

type Send = (order: ShellCommand, question: IsolatedCheck) => Promise<CheckOutcome>;

/** Returns the reason as a string if the shell cannot be used. Throws PveError. */
export async function lxcTransport(
  context: OperationContext,
  { copy }: DrillPlan,
): Promise<CheckTransport | string> {
  const send = await shellSender(context, copy);
  if (typeof send === 'string') return send;
  return {
    supports: ({ ask }) => ask !== null,
    ask: async (question) =>
      question.ask === null
        ? { unable: NO_AGENT }
        : send({ kind: 'ask-copy', vmid: copy.vmid, ask: question.ask }, question),
    isVague: false,
  };
}

/** Like `lxcTransport`, for a VM that has one of the addresses `ips`. */
export async function vmTransport(
  context: OperationContext,
  { copy, backup }: DrillPlan,
  ips: readonly string[],
): Promise<CheckTransport | string> {
  const { op, operations, runtime, signal } = context;
  const hasAgent = backup.archived?.config.vm?.agent === true;
  const { agent } = await quorateApi(context, copy.cluster);
  const byAgent = ({ spec }: IsolatedCheck) =>
    checkViaAgent({ agent, copy, clock: runtime.clock, signal }, spec);
  const isForAgent = ({ spec }: IsolatedCheck) => spec.kind === 'agent' || checkProgramsFor(spec).length > 0;
  const send = await shellSender(context, copy);
  if (typeof send === 'string')
    return hasAgent ? { supports: isForAgent, ask: byAgent, isVague: false } : `${NO_AGENT}, and ${send}`;
  // An agent that is configured but was never installed does not respond in the original either.
  const isUsable = hasAgent && (await originalAgentResponds(context));
  const addresses = ips.filter((ip) => isIP(ip) !== 0);
  return {
    supports: (question) => (hasAgent && isForAgent(question)) || question.ask !== null,
    async ask(question) {
      const { ask } = question;
      if (ask === null) return hasAgent ? byAgent(question) : { unable: NO_AGENT };
      const outcome = isUsable && isForAgent(question) ? await byAgent(question) : { unable: NO_AGENT };
      if (!('unable' in outcome)) return outcome;
      if (addresses.length === 0)
        return { unable: `${outcome.unable}, and its checks contain none of its IP addresses` };
      if (ownDataOf(op, 'drill').apart === undefined) {
        ownDataOf(op, 'drill').apart = true;
        operations.save(op);
      }
      return send({ kind: 'ask-vm', vmid: copy.vmid, addresses, ask }, question);
    },
    // A machine may have one address of each family.
    isVague:
      !isUsable &&
      backup.archived?.ips.length === 0 &&
      [4, 6].some((family) => addresses.filter((ip) => isIP(ip) === family).length > 1),
  };
}

const NO_AGENT = 'the VM has no guest agent';

async function shellSender(context: OperationContext, copy: AttemptCopy): Promise<Send | string> {
  const { inventory, runtime, signal } = context;
  const shell = inventory.clusters[copy.cluster]?.shell ?? null;
  if (shell === null) return `no root shell is configured for cluster ${copy.cluster}`;
  const host = await resolveNodeAddress(await quorateApi(context, copy.cluster), copy.node, context);
  return async (order, question) => {
    const result = await runtime.shell({ shell, node: copy.node, host, order, signal });
    if (result.kind === 'not-sent') return { unable: result.why };
    if (result.kind === 'ended') return { flaw: isolatedCheckFailure(question, result.output) };
    return { flaw: 'why' in result ? result.why : 'no response' };
  };
}

/** Whether the original's agent responds. If so, an unresponsive copy is not explained by a missing agent. */
export async function originalAgentResponds({ apis, op, state, signal }: OperationContext): Promise<boolean> {
  const current = state.read().containers[op.container]?.current ?? null;
  const api = current === null ? undefined : apis.get(current.cluster);
  if (current === null || api === undefined) return false;
  try {
    await api.agent.ping(current.node, current.vmid, { signal });
    return true;
  } catch (error) {
    // The copy's silence then proves no fault of its backup.
    rethrowUnlessRequestFailed(error, signal);
    return false;
  }
}

/**
 * The step that removes a VM's test network, if there is one. An empty network is harmless, so nothing waits for this
 * step.
 */
export function removeTestNetworkSteps(
  { inventory, op }: Pick<OperationContext, 'inventory' | 'op'>,
  copy: AttemptCopy,
): readonly Step[] {
  const shell = inventory.clusters[copy.cluster]?.shell ?? null;
  if (ownDataOf(op, 'drill').apart === undefined || shell === null) return [];
  const name = `pw${copy.vmid}`;
  const run = async (context: OperationContext): Promise<StepNote> => {
    const { runtime, signal } = context;
    const host = await resolveNodeAddress(await quorateApi(context, copy.cluster), copy.node, context);
    const order = { kind: 'forget-vm', vmid: copy.vmid } as const;
    const result = await runtime.shell({ shell, node: copy.node, host, order, signal });
    if (result.kind === 'ended' && result.exitCode === 0) return `test network removed from ${copy.node}`;
    const why = plainText('why' in result ? result.why : 'output' in result ? result.output : '', 200);
    return warning(
      `the network namespace ${name} may remain on ${copy.node} (${why}); it is harmless, and \`ip netns del ${name}\` removes it`,
    );
  };
  return [{ name: 'remove network', run }];
}
