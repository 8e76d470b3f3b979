/** The client's calls about nodes: the view of each endpoint, whether a node responds, and what is on it. */

import * as z from 'zod';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import type { PveApi } from '../api.ts';
import { getCall, onbootDelayCall, path, powerNodeCall } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import { isNetworkFailure, isPeerFailure, isUnknownNode, RequestError } from '../http/failure.ts';
import type { Login } from '../http/tickets.ts';
import type { Call } from '../http/transport.ts';
import {
  ClusterStatusReply,
  HaStatusReply,
  NetstatReply,
  NetworkReply,
  NodeGuestsReply,
  NodeMachineReply,
  NodeStatusReply,
} from '../replies/schemas.ts';
import { urlQueryResult } from '../replies/url-query.ts';
import { bridgesFrom, endpointViewFrom, failedEndpointView } from './cluster.ts';

// Short deadlines, to detect unresponsive endpoints. A refused login takes three seconds and must not look like a
// timeout. A recently unresponsive endpoint is tried again, as it may have recovered, but gets less time.
const ENDPOINT_VIEW_MS = 4000;
const UNRESPONSIVE_ENDPOINT_MS = 1000;
const NODE_ANSWERS_MS = 5000;
/** "No route to host" takes 3.3 s. The node's own timeout is minutes, so this one replaces it. */
const REACH_MS = 5000;

type Methods = Pick<
  PveApi,
  | 'endpointView'
  | 'nodeAnswers'
  | 'reachFrom'
  | 'netstat'
  | 'runsNoGuest'
  | 'nodeFacts'
  | 'powerNode'
  | 'setOnbootDelay'
>;

/** `send`: for requests that go only to the current endpoint, and whose failures don't count against it. */
export function nodeMethods(
  rotation: Pick<EndpointRotation, 'sendTo' | 'read' | 'write' | 'current' | 'recentlyUnresponsive'>,
  send: Login['send'],
): Methods {
  const { read } = rotation;
  return {
    async endpointView(endpoint, options = {}) {
      const defaultTimeoutMs = rotation.recentlyUnresponsive(endpoint)
        ? UNRESPONSIVE_ENDPOINT_MS
        : ENDPOINT_VIEW_MS;
      const limits = { ...options, timeoutMs: options.timeoutMs ?? defaultTimeoutMs };
      const call = getCall('reading the cluster status', null, '/cluster/status');
      try {
        const view = endpointViewFrom(
          endpoint,
          await rotation.sendTo(endpoint, call, ClusterStatusReply, limits),
        );
        if (view.quorate) return view;
        // After `pvecm expected 1` the cluster status still reports no quorum, but the HA status is right (recorded on
        // 9.1).
        const quorumCall = getCall('reading whether the node has quorum', null, '/cluster/ha/status/current');
        try {
          const haStatus = await rotation.sendTo(endpoint, quorumCall, HaStatusReply, limits);
          return { ...view, quorate: haStatus.some((entry) => entry.type === 'quorum' && entry.quorate) };
        } catch (error) {
          // The endpoint has responded, but its quorum is unconfirmed, so it counts as not quorate.
          return { ...view, error: messageOf(error) };
        }
      } catch (error) {
        return failedEndpointView(endpoint, error);
      }
    },
    async nodeAnswers(node, options = {}) {
      const call = getCall(`checking whether ${node} responds`, node, path('nodes', node, 'status'));
      try {
        const limits = { ...options, timeoutMs: options.timeoutMs ?? NODE_ANSWERS_MS };
        await send(rotation.current(), call, NodeStatusReply, limits);
        return true;
      } catch (error) {
        // The login failed, so the node was not contacted.
        if (error instanceof RequestError && error.login) throw error;
        if (isPeerFailure(error) || isUnknownNode(error) || isNetworkFailure(error)) return false;
        // Any other response is a sign of life, since a refusal does not show that a node has failed.
        if (error instanceof RequestError && error.status !== undefined) return true;
        throw error;
      }
    },
    async reachFrom(node, url, { signal } = {}) {
      const query = getCall(
        `asking ${node} to reach ${url}`,
        node,
        path('nodes', node, 'query-url-metadata'),
        {
          url,
          'verify-certificates': 0,
        },
      );
      const status = getCall(`checking whether ${node} responds`, node, path('nodes', node, 'status'));
      const ask = (call: Call, timeoutMs: number): Promise<unknown> =>
        send(rotation.current(), call, z.unknown(), { signal, timeoutMs });
      let isOpen = false;
      try {
        try {
          await ask(query, REACH_MS);
          return { result: 'online', detail: 'it responds' };
        } catch (error) {
          if (!(error instanceof RequestError) || error.login) throw error;
          const result = urlQueryResult(error.raw, url);
          if (result !== 'unclear') return { result, detail: plainText(error.raw.trim()) };
          isOpen = error.outcome === 'unknown' && error.status === undefined;
          if (error.failure !== 'timeout' || !isOpen) throw error;
        }
        // The timeout says something about the other node only if this one still responds promptly.
        await ask(status, UNRESPONSIVE_ENDPOINT_MS).catch((error: unknown) => {
          rethrowUnlessRequestFailed(error, signal);
          // An idle connection may belong to the worker that the query has blocked.
          return ask(status, UNRESPONSIVE_ENDPOINT_MS);
        });
        return { result: 'unreachable', detail: `no connection within ${REACH_MS / 1000} s`, isOpen };
      } catch (error) {
        rethrowUnlessRequestFailed(error, signal);
        return { result: 'unclear', detail: messageOf(error), isOpen };
      }
    },
    async netstat(node, options) {
      const call = getCall(
        `reading the network interfaces of ${node}’s guests`,
        node,
        path('nodes', node, 'netstat'),
      );
      const reply = await read(call, NetstatReply, options);
      return [...new Set(reply.map((entry) => entry.vmid))].toSorted((a, b) => a - b);
    },
    async runsNoGuest(node, endpoint, options) {
      const list = <T>(where: string, reply: z.ZodType<T>): Promise<T> =>
        rotation.sendTo(endpoint, getCall(`reading the guests of ${node}`, node, where), reply, options);
      // Only its network interface shows a guest that runs without a config.
      const [interfaces, ...guests] = await Promise.all([
        list(path('nodes', node, 'netstat'), NetstatReply),
        list(path('nodes', node, 'lxc'), NodeGuestsReply),
        list(path('nodes', node, 'qemu'), NodeGuestsReply),
      ]);
      return interfaces.length === 0 && guests.flat().every(({ status }) => status === 'stopped');
    },
    async nodeFacts(node, options) {
      // Vnets are only listed with this parameter.
      const network = getCall(`reading the bridges of ${node}`, node, path('nodes', node, 'network'), {
        type: 'any_bridge',
      });
      const status = getCall(`reading the CPU of ${node}`, node, path('nodes', node, 'status'));
      const [bridges, kernel] = await Promise.all([
        read(network, NetworkReply, options),
        read(status, NodeMachineReply, options),
      ]);
      return {
        bridges: bridgesFrom(bridges),
        machine: kernel['current-kernel']?.machine ?? null,
        cpus: kernel.cpuinfo?.cpus,
        swapBytes: kernel.swap?.total,
      };
    },
    async setOnbootDelay(node, seconds, options) {
      await rotation.write(onbootDelayCall(node, seconds), z.unknown(), options);
    },
    async powerNode(node, command, options) {
      await rotation.write(powerNodeCall(node, command), z.unknown(), options);
    },
  };
}
