/** The client's calls about nodes: the view of each endpoint, whether a node responds, and what is on it. */

import { isIPv6 } from 'node:net';
import * as z from 'zod';
import { isRealAddress } from '../../util/address.ts';
import { messageOf, orUnknown, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import type { KnownNode, PveApi } from '../api.ts';
import { getCall, onbootDelayCall, path, powerNodeCall } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import {
  isInconclusive,
  isGatewayError,
  isNetworkFailure,
  isPeerFailure,
  isUnknownNode,
  NotRelayedError,
  RequestError,
} from '../http/failure.ts';
import { STATUS_CALL, type Relays } from '../http/relays.ts';
import type { Call, CallOptions, Transport } from '../http/transport.ts';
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
/** The endpoint has just responded, so it is only busy. A longer read would leave no time for a proof. */
const QUORUM_MS = 7000;
const NODE_ANSWERS_MS = 5000;
/** "No route to host" takes 3.3 s. The node's own timeout is minutes, so this one replaces it. */
const REACH_MS = 5000;

type Methods = Pick<
  PveApi,
  | 'expectNodes'
  | 'endpointView'
  | 'nodeAnswers'
  | 'reachFrom'
  | 'netstat'
  | 'runsNoGuest'
  | 'nodeFacts'
  | 'powerNode'
  | 'setOnbootDelay'
>;

/** The only call that needs no login, and is answered at once. */
const LOGIN_PAGE_CALL = getCall('checking whether the API responds', null, '/access/ticket');

interface DirectAccess {
  readonly endpoints: readonly string[];
  readonly sendAnonymously: Transport['send'];
}

/** `relays.send`: for requests that go only to one endpoint, and whose failures don't count against it. */
export function nodeMethods(
  rotation: Pick<EndpointRotation, 'sendTo' | 'read' | 'write' | 'current' | 'recentlyUnresponsive'>,
  relays: Relays,
  direct: DirectAccess,
): Methods {
  const { read } = rotation;
  const { send } = relays;
  const addresses = new Map<string, string>();
  return {
    expectNodes(nodes) {
      for (const { name, ip } of nodes) if (ip != null) addresses.set(name, ip);
    },
    async endpointView(endpoint, options = {}) {
      const defaultTimeoutMs = rotation.recentlyUnresponsive(endpoint)
        ? UNRESPONSIVE_ENDPOINT_MS
        : ENDPOINT_VIEW_MS;
      const limits = { ...options, timeoutMs: options.timeoutMs ?? defaultTimeoutMs };
      try {
        const status = endpointViewFrom(
          endpoint,
          await rotation.sendTo(endpoint, STATUS_CALL, ClusterStatusReply, limits),
        );
        relays.note(status);
        // A node that has booted without another one does not list its address.
        const nodes = status.nodes.map((node) =>
          node.online ? node : { ...node, ip: node.ip ?? addresses.get(node.name) ?? null },
        );
        return {
          ...status,
          nodes,
          ...(status.quorate ? {} : await readHaQuorum(send, endpoint, options.signal)),
        };
      } catch (error) {
        return failedEndpointView(endpoint, error);
      }
    },
    async nodeAnswers(node, options = {}) {
      const call = getCall(`checking whether ${node} responds`, node, path('nodes', node, 'status'));
      const limits = { ...options, timeoutMs: options.timeoutMs ?? NODE_ANSWERS_MS };
      try {
        await send(rotation.current(), call, NodeStatusReply, limits);
        return true;
      } catch (error) {
        if (isGatewayError(error)) return null;
        // The login failed, so the node was not contacted.
        if (error instanceof RequestError && error.login) throw error;
        if (error instanceof NotRelayedError)
          return respondsDirectly({ name: node, ip: addresses.get(node) }, relays, direct, limits);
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

/** After `pvecm expected 1` the cluster status still reports no quorum, but the HA status is right (recorded on 9.1). */
async function readHaQuorum(
  send: Relays['send'],
  endpoint: string,
  signal: AbortSignal | undefined,
): Promise<{ quorate: boolean } | { error: string; failure: 'network' | null }> {
  const call = getCall('reading whether the node has quorum', null, '/cluster/ha/status/current');
  try {
    const status = await send(endpoint, call, HaStatusReply, { signal, timeoutMs: QUORUM_MS });
    return { quorate: status.some((entry) => entry.type === 'quorum' && entry.quorate) };
  } catch (error) {
    const isUnknown = error instanceof RequestError && isInconclusive(error);
    return { error: messageOf(error), failure: isUnknown ? 'network' : null };
  }
}

/**
 * Asks a node at each endpoint that may be its own, and at its last known address. That address gets no credentials,
 * since the inventory does not name it.
 */
async function respondsDirectly(
  { name, ip }: KnownNode,
  relays: Relays,
  { endpoints, sendAnonymously }: DirectAccess,
  options: CallOptions,
): Promise<boolean> {
  const atEndpoint = async (endpoint: string): Promise<boolean> => {
    const reply = await orUnknown(
      relays.send(endpoint, STATUS_CALL, ClusterStatusReply, options),
      options.signal,
    );
    return reply !== undefined && endpointViewFrom(endpoint, reply).node === name;
  };
  const atAddress = async (): Promise<boolean> => {
    if (ip == null || !isRealAddress(ip)) return false;
    try {
      await sendAnonymously(
        `https://${isIPv6(ip) ? `[${ip}]` : ip}:8006`,
        LOGIN_PAGE_CALL,
        z.unknown(),
        options,
      );
      return true;
    } catch (error) {
      rethrowUnlessRequestFailed(error, options.signal);
      // Its certificate need not be valid for that address.
      return error instanceof RequestError && (error.status !== undefined || error.failure === 'tls');
    }
  };
  const own = endpoints.filter((endpoint) => (relays.nodeAt(endpoint) ?? name) === name);
  return (await Promise.all([atAddress(), ...own.map(atEndpoint)])).includes(true);
}
