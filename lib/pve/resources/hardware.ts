/** Reads what a VM can need from a node: resource mappings, PCI devices and snippets. Reads only. */

import * as z from 'zod';
import type { MappingType } from '../../model/cluster/config-keys.ts';
import type { PciDevice } from '../../model/cluster/node-hardware.ts';
import { getCall, path } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import type { CallOptions } from '../http/transport.ts';
import { parsePropertyString } from '../replies/config-lines.ts';
import { lenient, listOf } from '../replies/reply.ts';
import { text } from '../replies/scalars.ts';

const MappingsReply = listOf(z.looseObject({ id: text, map: lenient(listOf(text)) }));
const PciReply = listOf(z.looseObject({ id: text, class: text, device_name: lenient(text) }));
const SnippetsReply = listOf(z.looseObject({ volid: text }));

/** One device or directory of a mapping. `address`: the PCI addresses, USB port or directory on the node. */
export interface MappingEntry {
  readonly id: string;
  readonly node: string;
  readonly address: string;
}

/** Each method throws PveError. */
export interface HardwareInspection {
  /** Omits the mappings on which the token has no privilege. */
  mappings(type: MappingType, options?: CallOptions): Promise<MappingEntry[]>;
  /** Needs Sys.Audit on `/`. */
  pciDevices(node: string, options?: CallOptions): Promise<PciDevice[]>;
  /** Volume IDs. The list is empty unless the token has Datastore.Allocate on the storage. */
  snippets(node: string, storage: string, options?: CallOptions): Promise<string[]>;
}

export function createHardwareInspection(read: EndpointRotation['read']): HardwareInspection {
  return {
    async mappings(type, options) {
      const call = getCall(`reading the ${type} mappings`, null, path('cluster', 'mapping', type));
      return (await read(call, MappingsReply, options)).flatMap(({ id, map }) =>
        (map ?? []).map((line) => {
          const { node = '', path: address = '' } = parsePropertyString(line);
          return { id, node, address };
        }),
      );
    },
    async pciDevices(node, options) {
      const call = getCall(
        `reading the PCI devices of ${node}`,
        node,
        path('nodes', node, 'hardware', 'pci'),
      );
      const devices = await read(call, PciReply, options);
      return devices.map((device) => ({
        address: device.id,
        classCode: device.class,
        name: device.device_name ?? null,
      }));
    },
    async snippets(node, storage, options) {
      const where = path('nodes', node, 'storage', storage, 'content');
      const call = getCall(`reading the snippets of ${storage} on ${node}`, node, where, {
        content: 'snippets',
      });
      return (await read(call, SnippetsReply, options)).map(({ volid }) => volid);
    },
  };
}
