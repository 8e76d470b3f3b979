/** The reads with which `init` and `doctor` survey a cluster. Reads only. */

import * as z from 'zod';
import { guestLabel, type GuestRef } from '../../model/cluster/guest-kind.ts';
import type { NodeNetwork } from '../../model/cluster/node-hardware.ts';
import { configCall, getCall, path } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import type { CallOptions } from '../http/transport.ts';
import {
  configFacts,
  configFromReply,
  networksOf,
  type ConfigFacts,
  type Network,
} from '../replies/parse.ts';
import { lenient, listOf, omitted, partialListOf } from '../replies/reply.ts';
import { text } from '../replies/scalars.ts';
import { ClusterStatusReply, ConfigReply } from '../replies/schemas.ts';
import { storageDefinitionsReply } from '../replies/storage-schema.ts';

export interface ClusterNames {
  /** null: a stand-alone node. */
  readonly cluster: string | null;
  readonly quorate: boolean;
  readonly nodes: readonly { readonly name: string; readonly ip: string | null; readonly online: boolean }[];
}

export interface StorageServer {
  readonly storage: string;
  readonly type: string;
  readonly server: string;
}

interface SurveyedConfig {
  readonly facts: ConfigFacts;
  readonly networks: readonly Network[];
}

/** All methods throw PveError. */
export interface Survey {
  names(options?: CallOptions): Promise<ClusterNames>;
  /**
   * SHA-256 of each node's certificate, upper case with colons, by node. Those that the cluster doesn't know are
   * missing.
   */
  certificates(options?: CallOptions): Promise<Map<string, string>>;
  config(node: string, guest: GuestRef, options?: CallOptions): Promise<SurveyedConfig>;
  /**
   * Addresses of a running guest, without prefix length, and without loopback and link-local ones. For a VM they come
   * from its guest agent. Only NICs with one of the given MAC addresses count: others belong to programs in the guest.
   */
  addresses(
    node: string,
    guest: GuestRef & { readonly macs: readonly string[] },
    options?: CallOptions,
  ): Promise<string[]>;
  /** Only those bridges count on which the caller has SDN.Audit or SDN.Use. */
  nodeNetwork(node: string, options?: CallOptions): Promise<NodeNetwork>;
  /** The zone of each SDN vnet on which the caller has SDN.Audit. */
  vnets(options?: CallOptions): Promise<Map<string, string>>;
  /** The hosts of network storages. */
  storageServers(options?: CallOptions): Promise<StorageServer[]>;
}

/** `ssl_fingerprint` needs no privilege (recordings 00, 03 and 06: a token without any gets it, too). */
export const NodesReply = partialListOf(z.looseObject({ node: text, ssl_fingerprint: lenient(text) }));

/**
 * null for a container that is not running (unmeasured: from PVE's source). Older 8.x versions only have `inet` and
 * `inet6`, one of each (unmeasured).
 */
const Interfaces = listOf(
  z.looseObject({
    name: lenient(text),
    inet: lenient(text),
    inet6: lenient(text),
    'hardware-address': lenient(text),
    'ip-addresses': lenient(listOf(z.looseObject({ 'ip-address': lenient(text) }))),
  }),
);
export const InterfacesReply = omitted(Interfaces, []);
export const AgentInterfacesReply = z.looseObject({ result: Interfaces });

const NodeNetworkReply = partialListOf(
  z.looseObject({
    cidr: lenient(text),
    cidr6: lenient(text),
    gateway: lenient(text),
    gateway6: lenient(text),
  }),
);

const VnetsReply = listOf(z.looseObject({ vnet: text, zone: text }));

export function createSurvey({ read }: Pick<EndpointRotation, 'read'>): Survey {
  return {
    async names(options) {
      const reply = await read(
        getCall('reading the cluster status', null, '/cluster/status'),
        ClusterStatusReply,
        options,
      );
      const cluster = reply.find((entry) => entry.type === 'cluster');
      return {
        cluster: cluster?.name ?? null,
        quorate: cluster?.quorate ?? true,
        nodes: reply
          .filter((entry) => entry.type === 'node')
          .map(({ name, ip, online }) => ({ name, ip: ip ?? null, online })),
      };
    },

    async certificates(options) {
      const reply = await read(getCall('reading the list of nodes', null, '/nodes'), NodesReply, options);
      return new Map(
        reply.flatMap(({ node, ssl_fingerprint: sha256 }) =>
          sha256 === undefined ? [] : [[node, sha256.toUpperCase()] as const],
        ),
      );
    },

    async config(node, guest, options) {
      const config = configFromReply(await read(configCall(node, guest), ConfigReply, options));
      return { facts: configFacts(config, guest.type), networks: networksOf(config, guest.type) };
    },

    async addresses(node, guest, options) {
      const what = `reading the addresses of ${guestLabel(guest)} on ${node}`;
      const interfaces =
        guest.type === 'qemu'
          ? (
              await read(
                getCall(
                  what,
                  node,
                  path('nodes', node, 'qemu', guest.vmid, 'agent', 'network-get-interfaces'),
                ),
                AgentInterfacesReply,
                options,
              )
            ).result.filter(({ 'hardware-address': mac }) => guest.macs.includes(mac?.toUpperCase() ?? ''))
          : await read(
              getCall(what, node, path('nodes', node, 'lxc', guest.vmid, 'interfaces')),
              InterfacesReply,
              options,
            );
      const all = interfaces
        .filter(({ name }) => name !== 'lo')
        .filter(
          ({ 'hardware-address': mac }) =>
            mac === undefined || guest.macs.length === 0 || guest.macs.includes(mac.toUpperCase()),
        )
        .flatMap(({ inet, inet6, 'ip-addresses': listed }) =>
          listed === undefined ? [inet, inet6] : listed.map((each) => each['ip-address']),
        );
      const bare = all.flatMap((address) => address?.split('/')[0] ?? []);
      return [...new Set(bare)].filter((address) => !/^(?:fe80:|169\.254\.)/i.test(address));
    },

    async nodeNetwork(node, options) {
      const call = getCall(`reading the addresses of ${node}`, node, path('nodes', node, 'network'));
      const reply = await read(call, NodeNetworkReply, options);
      return {
        cidrs: reply.flatMap(({ cidr, cidr6 }) => [cidr ?? [], cidr6 ?? []].flat()),
        gateways: reply.flatMap(({ gateway, gateway6 }) => [gateway ?? [], gateway6 ?? []].flat()),
      };
    },

    async vnets(options) {
      const reply = await read(
        getCall('reading the SDN vnets', null, '/cluster/sdn/vnets'),
        VnetsReply,
        options,
      );
      return new Map(reply.map(({ vnet, zone }) => [vnet, zone]));
    },

    async storageServers(options) {
      const call = getCall('reading the storage definitions', null, '/storage');
      const reply = await read(call, storageDefinitionsReply({ settings: ['server'] }), options);
      return reply.flatMap(({ storage, type, server }) =>
        server === undefined ? [] : [{ storage, type, server }],
      );
    },
  };
}
