/**
 * Calls to a VM's guest agent: checks whether the system is up, and runs programs in it. Errors are those of the API: a
 * node reports an unresponsive agent after three seconds.
 */

import * as z from 'zod';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { guestPath } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import { RequestError } from '../http/failure.ts';
import type { Call, CallOptions } from '../http/transport.ts';
import { lenient, omitted } from '../replies/reply.ts';
import { flag, text, integer } from '../replies/scalars.ts';

/** How a program has ended. */
export interface AgentExecResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Each method throws PveError. */
export interface GuestAgent {
  /** Resolves when the agent responds. Needs VM.GuestAgent.Audit. */
  ping(node: string, vmid: number, options?: CallOptions): Promise<void>;
  /**
   * Starts a program with its arguments, and returns its pid; null: it does not exist. Needs
   * VM.GuestAgent.Unrestricted.
   */
  run(node: string, vmid: number, command: readonly string[], options?: CallOptions): Promise<number | null>;
  /** Null: the program is still running. Its result can be read only once. */
  execStatus(node: string, vmid: number, pid: number, options?: CallOptions): Promise<AgentExecResult | null>;
}

const StartedReply = z.looseObject({ pid: integer });
const EndedReply = z.looseObject({
  exited: flag,
  exitcode: lenient(integer),
  'out-data': omitted(text, ''),
  'err-data': omitted(text, ''),
});

export function agentMethods({ read, write }: Pick<EndpointRotation, 'read' | 'write'>): GuestAgent {
  const call = (
    what: string,
    [method, name]: readonly [Call['method'], string],
    [node, vmid]: readonly [string, number],
    params: NonNullable<Call['params']> = {},
  ): Call => {
    const guest = { vmid, type: 'qemu' } as const;
    return {
      method,
      path: guestPath(node, guest, 'agent', name),
      params,
      what: `${what} the guest agent of ${guestLabel(guest)} on ${node}`,
      node,
    };
  };
  return {
    async ping(node, vmid, options) {
      // The ping changes nothing, so it may be retried on any endpoint.
      await read(call('pinging', ['POST', 'ping'], [node, vmid]), z.unknown(), options);
    },
    async run(node, vmid, command, options) {
      const request = call('running a program through', ['POST', 'exec'], [node, vmid], { command });
      try {
        return (await write(request, StartedReply, options)).pid;
      } catch (error) {
        if (isProgramMissing(error)) return null;
        throw error;
      }
    },
    async execStatus(node, vmid, pid, options) {
      const request = call('reading a program’s result from', ['GET', 'exec-status'], [node, vmid], { pid });
      const reply = await write(request, EndedReply, options);
      return reply.exited
        ? {
            exitCode: reply.exitcode ?? -1,
            stdout: reply['out-data'],
            stderr: reply['err-data'],
          }
        : null;
    },
  };
}

/** Whether the node reports that the agent does not respond, as while the guest boots. */
export function isAgentUnresponsive(error: unknown): boolean {
  return (
    error instanceof RequestError &&
    /VM \d+ is not running|QEMU guest agent is not running|guest-\S+' failed - got timeout/.test(error.raw)
  );
}

/** Proxmox VE 9.2 does not pass the agent's message on: it drops the connection, which the proxy reports as 596. */
function isProgramMissing(error: unknown): boolean {
  if (!(error instanceof RequestError)) return false;
  return error.status === 596
    ? /Broken pipe/.test(error.raw)
    : /Failed to execute child process/.test(error.raw);
}
