/** Makes a storage's server and the QDevice fail with the guest or the node that has their address. */
import { guestsOf } from './spec.ts';
import type { World } from './world.ts';

export function followHosts(world: World): void {
  const { spec, storages, nodes } = world;
  for (const { id, server } of spec.storages)
    if (server !== undefined) follow(world, server, (up) => (up ? storages.mount(id) : storages.unmount(id)));
  if (spec.qdevice !== undefined)
    follow(world, spec.qdevice.host, (up) => nodes.setDevice(up ? 'votes' : 'away'));
}

/**
 * Calls `apply` whenever the host at `address` stops or starts responding. Never calls it for a host outside the lab.
 */
function follow({ spec, core, nodes, guests }: World, address: string, apply: (up: boolean) => void): void {
  const node = spec.nodes.find(({ ip }) => ip === address);
  const guest = guestsOf(spec).find(({ services = [] }) => services.some(({ host }) => host === address));
  if (node === undefined && guest === undefined) return;
  const isUp = (): boolean =>
    node === undefined
      ? guests.running().some(({ services }) => services.some(({ host, up }) => up && host === address))
      : nodes.get(node.name).power === 'on' && nodes.get(node.name).network === 'up';
  let wasUp = true;
  const update = (): void => {
    if (isUp() === wasUp) return;
    wasUp = !wasUp;
    apply(wasUp);
  };
  core.onChange(update);
  update();
}
