import type { LocalNode } from '../../model/cluster/local-node.ts';
import { parseConfigPath } from '../guests/kind.ts';
import type { World } from '../world.ts';

/** Only for a node with quorum, which sees the live database. */
export function localNodeOf({ nodes, cfs, core, guests, storages }: World, node: string): LocalNode {
  nodes.get(node).hasProxWarden = true;
  return {
    votes: () => nodes.votes.countedOn(node),
    isHolding: () => nodes.get(node).bootHold && nodes.get(node).clearedBoot !== nodes.get(node).bootedAt,
    answerHold(_dir, answer) {
      nodes.get(node).answer = { bootedAt: nodes.get(node).bootedAt, guests: answer };
    },
    readConfigs: () => Object.fromEntries(cfs.dump()),
    writeGuestConfig(path, text) {
      const place = parseConfigPath(path);
      if (place === null) throw new Error(`${path} is not the config of a guest`);
      cfs.write(place.node, place.vmid, text, place.kind);
      core.event(`/etc/pve: ${path} written by root on ${node}`);
      core.changed();
    },
    runningVmids: () => guests.running().flatMap((copy) => (copy.node === node ? [copy.vmid] : [])),
    volumesOf: async (storage, vmid) =>
      storages.disks
        .filter((disk) => disk.vmid === vmid && (disk.node ?? node) === node)
        .flatMap(({ volid }) => (volid.startsWith(`${storage}:`) ? [volid] : [])),
  };
}
