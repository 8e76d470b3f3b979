/**
 * Talks to the guest agent of a virtual machine: asks whether its system is up, and runs programs in it. Errors are those of
 * the API: a node reports a silent agent after three seconds.
 */
import * as z from 'zod';
import { ctOrVm } from '../model/guest-kind.ts';
import { guestPath } from './calls.ts';
import { RequestError } from './failure.ts';
import { extra, omitted } from './reply.ts';
import type { Rotation } from './rotation.ts';
import { flag, text, whole } from './scalars.ts';
import type { Call, CallOptions } from './transport.ts';

/** How a program has ended. */
export interface Ended {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Each method throws PveError. */
export interface GuestAgent {
  /** Resolves when the agent answers. Needs VM.GuestAgent.Audit. */
  ping(node: string, vmid: number, options?: CallOptions): Promise<void>;
  /** Starts a program with its arguments, and returns its pid. Needs VM.GuestAgent.Unrestricted. */
  run(node: string, vmid: number, command: readonly string[], options?: CallOptions): Promise<number>;
  /** Null: the program still runs. Its end can be read only once. */
  ended(node: string, vmid: number, pid: number, options?: CallOptions): Promise<Ended | null>;
}

const StartedReply = z.looseObject({ pid: whole });
const EndedReply = z.looseObject({
  exited: flag,
  exitcode: extra(whole),
  'out-data': omitted(text, ''),
  'err-data': omitted(text, ''),
});

export function agentMethods({ read, write }: Pick<Rotation, 'read' | 'write'>): GuestAgent {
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
      what: `${what} the guest agent of ${ctOrVm(guest)} on ${node}`,
      node,
    };
  };
  return {
    async ping(node, vmid, options) {
      // The ping changes nothing, so any endpoint may be asked, and again.
      await read(call('asking', ['POST', 'ping'], [node, vmid]), z.unknown(), options);
    },
    async run(node, vmid, command, options) {
      const asked = call('running a program by', ['POST', 'exec'], [node, vmid], { command });
      return (await write(asked, StartedReply, options)).pid;
    },
    async ended(node, vmid, pid, options) {
      const asked = call('reading the end of a program by', ['GET', 'exec-status'], [node, vmid], { pid });
      const reply = await write(asked, EndedReply, options);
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

/**
 * The meaning of an agent's error: the agent does not answer, as while its system boots; or the system has no such program.
 * Null: another error.
 */
export function agentTrouble(error: unknown): 'silent' | 'no-program' | null {
  if (!(error instanceof RequestError)) return null;
  if (/VM \d+ is not running|QEMU guest agent is not running|guest-\S+' failed - got timeout/.test(error.raw))
    return 'silent';
  return /Failed to execute child process/.test(error.raw) ? 'no-program' : null;
}
