/** Builds the commands with which one node of a mutual pair takes files from the other, through SSH. Pure. */

import { dirname, sep } from 'node:path';
import type { Inventory } from '../model/inventory/inventory.ts';
import { shellWord } from '../util/text.ts';
import { hostIn } from '../util/url.ts';
import { secretLocations } from './secret-locations.ts';

/** scp writes beside a path, since it would overwrite this node's edits. */
export const INCOMING = '.incoming';
const SYSTEM_ROOT = '/etc/proxwarden';

/** Copies the inventory and its secrets from the node of that cluster. */
export function copyCommands(inventory: Inventory, cluster: string, { secretsOnly = false } = {}): string[] {
  const { dir, clusters } = inventory;
  const host = hostIn(clusters[cluster]?.endpoints[0] ?? '').replace(/^[^[].*:.*/, '[$&]');
  const { files, secretFiles } = secretLocations(inventory);
  const outside = files.filter((path) => !path.startsWith(dir + sep));
  const paths = !secretsOnly
    ? [dir, ...outside].map((path) => (path.startsWith(SYSTEM_ROOT + sep) ? SYSTEM_ROOT : path))
    : [...outside, ...secretFiles];
  return [...new Set(paths)].flatMap((path) => {
    const copy = shellWord(path + INCOMING);
    return [
      ...(path === SYSTEM_ROOT ? [] : [`mkdir -p ${shellWord(dirname(path))}`]),
      `rm -rf ${copy}`,
      `scp -rp ${shellWord(`root@${host}:${path}`)} ${copy}`,
      `proxwarden sync --from ${copy}`,
    ];
  });
}
