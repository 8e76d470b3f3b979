/** The client's calls that change a guest: back it up, restore it, start and stop it, write its config, delete it. */

import * as z from 'zod';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { guestKindOfVolid } from '../../model/cluster/volid.ts';
import type { PveApi } from '../api.ts';
import * as calls from '../calls.ts';
import { createSentinelCall } from '../ha-calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import { isOverruleRefused, RequestError } from '../http/failure.ts';
import type { Call, CallOptions } from '../http/transport.ts';
import type { GuestKindCache } from '../kinds.ts';
import { UpidReply } from '../replies/schemas.ts';

/** The config may be locked; Proxmox VE then refuses a change after ten seconds. */
const CONFIG_TIMEOUT_MS = 15_000;

type Methods = Pick<
  PveApi,
  | 'vzdump'
  | 'restore'
  | 'createVm'
  | 'createSentinel'
  | 'start'
  | 'stop'
  | 'resume'
  | 'shutdown'
  | 'destroy'
  | 'setConfig'
>;

/** `timeoutMs`: the deadline of one request. */
export function guestChangeMethods(
  { write }: Pick<EndpointRotation, 'write'>,
  kinds: Pick<GuestKindCache, 'of' | 'set' | 'forget' | 'withKind'>,
  timeoutMs: number,
): Methods {
  function upidOf(call: Call, options?: CallOptions): Promise<string> {
    return write(call, UpidReply, options);
  }

  return {
    /** If the guest is not on that node, vzdump returns 200 `OK` and creates no backup. */
    async vzdump(node, request, options) {
      const guest = { vmid: request.vmid, type: kinds.of(request.vmid) };
      const call = calls.vzdumpCall(node, { ...request, ...guest });
      const answer = await write(call, z.union([z.literal('OK'), UpidReply]), options);
      if (answer !== 'OK') return answer;
      throw new RequestError(
        `vzdump of ${guestLabel(guest)} on ${node} created no backup, because the guest is not on that node`,
        { failure: 'answer', outcome: 'refused', status: 200, raw: 'OK' },
      );
    },
    restore(node, request, options) {
      const type = guestKindOfVolid(request.volid);
      kinds.set(request.vmid, type);
      return upidOf(calls.restoreCall(node, { ...request, type }), options);
    },
    createVm(node, request, options) {
      kinds.set(request.vmid, 'qemu');
      return upidOf(calls.createVmCall(node, request), options);
    },
    createSentinel: (sentinel, options) => upidOf(createSentinelCall(sentinel), options),
    start: (node, vmid, options) =>
      kinds.withKind(vmid, options, (guest) => upidOf(calls.powerCall(node, guest, 'start'), options)),
    stop: (node, vmid, options) =>
      kinds.withKind(vmid, options, async (guest) => {
        const call = calls.powerCall(node, guest, 'stop');
        try {
          return await upidOf(call, options);
        } catch (error) {
          // The node has rejected the parameter, and stopped nothing.
          if (!isOverruleRefused(error)) throw error;
          return upidOf({ ...call, params: {} }, options);
        }
      }),
    resume: (node, vmid, options) => upidOf(calls.powerCall(node, { vmid, type: 'qemu' }, 'resume'), options),
    shutdown: (node, vmid, seconds, options) =>
      kinds.withKind(vmid, options, (guest) =>
        upidOf(calls.shutdownCall(node, guest, seconds, options?.force), options),
      ),
    async destroy(node, vmid, options) {
      const upid = await kinds.withKind(vmid, options, (guest) =>
        upidOf(calls.destroyCall(node, guest), options),
      );
      kinds.forget(vmid);
      return upid;
    },
    async setConfig(node, vmid, changes, options) {
      await kinds.withKind(vmid, options, (guest) =>
        write(calls.setConfigCall(node, guest, changes), z.unknown(), {
          ...options,
          timeoutMs: Math.max(timeoutMs, CONFIG_TIMEOUT_MS),
        }),
      );
    },
  };
}
