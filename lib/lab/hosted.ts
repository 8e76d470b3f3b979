/** Makes a storage's server and the QDevice fail with the guest or the node that has their address. */

import { guestsOf, type WorldSpec } from './spec.ts';
import type { LabControl } from './types.ts';
import type { World } from './world.ts';

export function followHosts(world: World): void {
  const { spec, storages, nodes } = world;
  for (const { id, server } of spec.storages)
    if (server !== undefined) follow(world, server, (up) => (up ? storages.mount(id) : storages.unmount(id)));
  if (spec.qdevice !== undefined)
    follow(world, spec.qdevice.host, (up) => nodes.setDevice(up ? 'votes' : 'away'));
}

/** Makes the storages of each lab fail with the node of another lab that has their server's address. */
export function followOtherLabs(
  labs: readonly { readonly spec: WorldSpec; readonly lab: LabControl }[],
): void {
  for (const { spec, lab } of labs)
    for (const { id, server } of spec.storages)
      for (const other of labs) {
        const node = other.spec.nodes.find(({ ip }) => ip === server);
        if (node === undefined || other.lab === lab) continue;
        let wasUp = true;
        const update = (): void => {
          const { power, network } = other.lab.nodeStatus().find(({ name }) => name === node.name) ?? {};
          const isConnected = lab.nodeStatus().some((own) => own.network === 'up');
          if ((power === 'on' && network === 'up' && isConnected) === wasUp) return;
          wasUp = !wasUp;
          if (wasUp) lab.mount(id);
          else lab.unmount(id);
        };
        other.lab.onChange(update);
        lab.onChange(update);
      }
}

/**
 * Calls `apply` whenever the host at `address` stops or starts responding. Never calls it for a host outside the lab.
 */
function follow({ spec, core, nodes, guests }: World, address: string, apply: (up: boolean) => void): void {
  const node = spec.nodes.find(({ ip, secondIp }) => ip === address || secondIp === address);
  const guest = guestsOf(spec).find(({ services = [] }) => services.some(({ host }) => host === address));
  if (node === undefined && guest === undefined) return;
  // A stand-alone node needs no network to reach a server on itself.
  const isAlone = spec.nodes.length === 1;
  const isUp = (): boolean =>
    node === undefined
      ? guests.running().some(({ services }) => services.some(({ host, up }) => up && host === address))
      : nodes.get(node.name).power === 'on' && (isAlone || nodes.get(node.name).network === 'up');
  let wasUp = true;
  const update = (): void => {
    if (isUp() === wasUp) return;
    wasUp = !wasUp;
    apply(wasUp);
  };
  core.onChange(update);
  update();
}
