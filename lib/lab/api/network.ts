import { netKeys, parseConfig } from '../guests/config.ts';
import type { BridgeSpec } from '../spec.ts';
import type { World } from '../world.ts';
import type { Call, Route } from './route.ts';

export const networkRoutes: readonly Route[] = [
  { endpoint: 'GET /nodes/{node}/network', answer: network },
  { endpoint: 'GET /cluster/sdn/vnets', answer: vnets },
  { endpoint: 'GET /nodes/{node}/netstat', demands: ['/nodes/{node}', 'Sys.Audit'], answer: netstat },
];

const PLAIN: readonly BridgeSpec[] = [{ name: 'vmbr0' }];

/** The bridges of a node. */
export function bridgesOn({ spec }: World, node: string): readonly BridgeSpec[] {
  return spec.nodes.find(({ name }) => name === node)?.bridges ?? PLAIN;
}

function vnetZones({ spec }: World): Map<string, string> {
  const bridges = spec.nodes.flatMap((node) => node.bridges ?? []);
  return new Map(bridges.flatMap(({ name, zone }) => (zone === undefined ? [] : [[name, zone] as const])));
}

/** The path whose privileges apply to a bridge or a vnet. */
export function bridgePath(world: World, bridge: string): string {
  return `/sdn/zones/${vnetZones(world).get(bridge) ?? 'localnetwork'}/${bridge}`;
}

function vnets({ world, caller }: Call): unknown {
  return [...vnetZones(world)]
    .filter(([vnet]) => caller.mayAny(bridgePath(world, vnet), ['SDN.Audit', 'SDN.Allocate']))
    .map(([vnet, zone]) => ({ vnet, zone, type: 'vnet' }));
}

/**
 * Lists the bridges. Any caller is allowed, but sees only the bridges on which it has SDN.Audit or SDN.Use (PVE's
 * source; unmeasured).
 */
function network({ world, node, params, caller }: Call): unknown {
  const { ip = '', secondIp } = world.spec.nodes.find(({ name }) => name === node) ?? {};
  const type = params.text('type');
  const wanted = (of: string): boolean =>
    type === undefined ||
    type === of ||
    (of === 'bridge' && /^any(_local)?_bridge$|^include_sdn$/.test(type));
  const eth = {
    method: 'manual',
    method6: 'manual',
    type: 'eth',
    priority: 3,
    iface: 'eth0',
    families: ['inet'],
    active: 1,
  };
  const second = {
    ...eth,
    iface: 'eth1',
    method: 'static',
    address: secondIp,
    cidr: `${secondIp}/24`,
    netmask: '24',
  };
  const bridges = bridgesOn(world, node).filter(({ name }) =>
    caller.mayAny(bridgePath(world, name), ['SDN.Audit', 'SDN.Use']),
  );
  return [
    ...(wanted('eth') || type === 'include_sdn' ? [eth, ...(secondIp === undefined ? [] : [second])] : []),
    ...(wanted('bridge')
      ? bridges.filter(({ zone }) => zone === undefined).map((bridge, index) => entry(bridge, index, ip))
      : []),
    ...(type === 'any_bridge'
      ? bridges
          .filter(({ zone }) => zone !== undefined)
          .map(({ name }) => ({ iface: name, type: 'vnet', active: '1' }))
      : []),
  ];
}

/** The first bridge has the node's address. */
function entry(
  { name, ports = 'eth0', vlanAware = false, vids }: BridgeSpec,
  index: number,
  ip: string,
): unknown {
  const address =
    index === 0
      ? {
          address: ip,
          cidr: `${ip}/24`,
          netmask: '24',
          gateway: ip.replace(/\d+$/, '254'),
          method: 'static',
        }
      : { method: 'manual' };
  return {
    autostart: 1,
    families: ['inet'],
    iface: name,
    type: 'bridge',
    bridge_fd: '0',
    bridge_ports: ports,
    priority: 4 + index,
    active: 1,
    bridge_stp: 'off',
    method6: 'manual',
    ...address,
    ...(vlanAware ? { bridge_vlan_aware: 1 } : {}),
    ...(vids === undefined ? {} : { bridge_vids: vids }),
  };
}

/**
 * Lists the vmids that have a network interface on the node: those of running copies, even of copies without a config.
 */
function netstat({ world, node }: Call): unknown {
  return world.guests
    .copies()
    .filter((copy) => copy.node === node && copy.mac !== null && copy.apart !== true)
    .toSorted((a, b) => a.vmid - b.vmid)
    .map((copy) => ({
      vmid: String(copy.vmid),
      dev: netKeys(parseConfig(world.cfs.read(node, copy.vmid) ?? ''))[0] ?? 'net0',
      in: '70',
      out: '516',
    }));
}
