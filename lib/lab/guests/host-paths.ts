/** The devices, directories, files and network shares of a node, and the starts that fail without them. */

import { TaskFailure } from '../tasks.ts';
import type { World } from '../world.ts';
import { parseProperties, rawLines, type GuestConfig } from './config.ts';

const ON_EVERY_NODE = ['/dev/net/tun', '/dev/fuse', '/dev/kmsg', '/dev/null', '/dev/random', '/dev/urandom'];
const LOCAL = ['ext4', '/dev/mapper/pve-root'];

/** The state of a path or volume ID, its file system's type and source, and its part below the mount point. */
export function lookUpPath({ spec, storages }: World, node: string, path: string): string[] {
  const { paths, shares = {} } = spec.nodes.find(({ name }) => name === node) ?? {};
  if (!path.startsWith('/')) return storages.hasVolume(path, node) ? ['present', ...LOCAL] : ['missing'];
  const mounts = [
    ...Object.entries(shares).map(([point, source]) => ({ id: point, point, source })),
    ...storages
      .on(node)
      .filter(({ type }) => type === 'nfs' || type === 'cifs')
      .map(({ id, path: point, type, server = 'nas' }) => ({
        id,
        point,
        source: type === 'nfs' ? `${server}:/export/${id}` : `//${server}/${id}`,
      })),
  ];
  const mount = mounts.find(({ point }) => isWithin(path, point));
  if (mount === undefined) {
    const exists = paths === undefined || [...ON_EVERY_NODE, ...paths].some((known) => isWithin(known, path));
    return exists ? ['present', ...LOCAL] : ['missing'];
  }
  const { id, point, source } = mount;
  if (source === '' || storages.lostSince(id, node) !== null)
    return isWithin(point, path) ? ['empty', ...LOCAL] : ['missing'];
  return ['present', source.startsWith('//') ? 'cifs' : 'nfs4', source, path.slice(point.length)];
}

function isWithin(path: string, directory: string): boolean {
  return `${path}/`.startsWith(directory.replace(/\/?$/, '/'));
}

/** The error for the first device of a container that its node lacks; null: it has all. */
export function missingDeviceError(world: World, node: string, { values }: GuestConfig): string | null {
  for (const [key, value] of values) {
    const path = /^dev\d+$/.test(key) ? parseProperties(value, 'path').get('path') : undefined;
    if (path !== undefined && lookUpPath(world, node, path)[0] === 'missing')
      return `Device ${path} does not exist`;
  }
  return null;
}

/** Fails the task if the node lacks a hookscript, device or directory of the guest. */
export function demandHostPaths(world: World, node: string, vmid: number, config: GuestConfig): void {
  const lacks = (path = ''): boolean =>
    path.startsWith('/') && lookUpPath(world, node, path)[0] === 'missing';
  const device = missingDeviceError(world, node, config);
  if (device !== null) throw new TaskFailure(device);
  const listsPaths = world.spec.nodes.some(({ name, paths }) => name === node && paths !== undefined);
  const failed = new TaskFailure(`startup for container '${vmid}' failed`);
  for (const [key, value] of config.values) {
    const path = parseProperties(value, 'path').get('path');
    if (key === 'hookscript' && listsPaths && !world.storages.hasVolume(value, node))
      throw new TaskFailure(`hookscript error for ${vmid} on pre-start: script '${value}' does not exist`);
    if (/^mp\d+$/.test(key) && lacks(path)) throw failed;
  }
  for (const [key, value] of rawLines(config))
    if (
      /^lxc\.(mount\.entry|include|hook\.(?!start$))/.test(key) &&
      !/\boptional\b/.test(value) &&
      lacks(value.split(' ')[0])
    )
      throw failed;
}
