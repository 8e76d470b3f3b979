/** The part of the boot hold that reads ProxWarden's files. integration/shell/boot-hold runs the script itself. */

import { existsSync, readFileSync, rmSync } from 'node:fs';
import type { Lab } from '../../../lib/lab/lab.ts';
import { LONE_RECORD, MARKER_PREFIX } from '../../../lib/model/cluster/boot-hold.ts';
import type { ClusterFs } from './cluster-fs.ts';
import { runners } from './runner.ts';

export function holdForMarkers(lab: Lab, fs: ClusterFs): void {
  const nodes = lab.nodeStatus().map(({ name }) => name);
  const isMarked = (node: string): boolean => {
    const real = (path: string): string => fs.real(node, path) ?? '';
    if (!existsSync(real(LONE_RECORD)))
      for (const name of nodes) rmSync(real(MARKER_PREFIX + name), { force: true });
    const marker = real(MARKER_PREFIX + node);
    return existsSync(marker) && lab.clusterView(node).online.has(readFileSync(marker, 'utf8'));
  };
  for (const node of nodes) lab.setMarkerCheck(node, () => runners.exit(() => isMarked(node)));
}
