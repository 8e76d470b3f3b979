/** Resource mappings and the nodes' PCI devices, according to the API schema and Proxmox's source. */

import { digestOf } from '../guests/config.ts';
import { mappingsOf, type Mapping } from '../guests/hardware.ts';
import type { Call, Route } from './route.ts';

export const hardwareRoutes: readonly Route[] = [
  ...(['dir', 'pci', 'usb'] as const).map((kind): Route => ({
    endpoint: `GET /cluster/mapping/${kind}`,
    answer: (call) => mappings(call, kind),
  })),
  {
    endpoint: 'GET /nodes/{node}/hardware/pci',
    demands: ['/', 'Sys.Audit', 'Sys.Modify'],
    answer: pciDevices,
  },
];

/** A caller without a privilege for a mapping gets a shorter list, and no error. The lab ignores `check-node`. */
function mappings({ world, caller }: Call, kind: Mapping['kind']): unknown {
  const all = mappingsOf(world).filter((mapping) => mapping.kind === kind);
  const ids = { dir: '', pci: 'id=8086:1521,', usb: 'id=10c4:ea60,' };
  return all
    .filter(({ id }) =>
      caller.mayAny(`/mapping/${kind}/${id}`, ['Mapping.Modify', 'Mapping.Use', 'Mapping.Audit']),
    )
    .map(({ id, nodes, path }) => ({
      id,
      type: kind,
      map: nodes.map((node) => `${ids[kind]}node=${node},path=${path}`),
      digest: digestOf(JSON.stringify(all)),
    }));
}

function pciDevices({ world, node }: Call): unknown {
  const devices = world.spec.nodes.find(({ name }) => name === node)?.pci ?? [];
  return devices.map((device, index) => ({
    id: device.id,
    class: device.class,
    vendor: '0x8086',
    device: '0x1521',
    device_name: device.name,
    iommugroup: index + 1,
  }));
}
