/** The read of a whole archive on a node: simulates the script in lib/shell/read-archive.ts. */

import type { ShellCommand, ShellResult } from '../../model/runtime.ts';
import type { World } from '../world.ts';

/** When each read began, by its node's boot and its name. */
const STARTS = new WeakMap<World, Map<string, number>>();

export function readArchive(
  world: World,
  node: string,
  { volid, id }: Extract<ShellCommand, { kind: 'read-archive' }>,
): Extract<ShellResult, { kind: 'ended' }> {
  const { core, nodes, spec, storages } = world;
  const report = (output: string) => ({ kind: 'ended', exitCode: 0, output }) as const;
  const starts = STARTS.get(world) ?? new Map<string, number>();
  const key = `${node} ${nodes.get(node).bootedAt} ${id}`;
  const startedAt = starts.get(key);
  if (startedAt === undefined) {
    STARTS.set(world, starts.set(key, core.now()));
    return report('running');
  }
  const archive = storages.archive(volid, node);
  if (archive === undefined)
    return report(`failed sync: error opening '${volid}': No such file or directory`);
  if (storages.hung.blocks(node, [archive.storage])) return report('running');
  const bytes = Math.round(((core.now() - startedAt) / 1000) * (spec.throughputMiB ?? 100) * 2 ** 20);
  if (bytes < archive.size) return report(`running ${bytes}`);
  const isDamaged = archive.truncated !== false || storages.misreads(node);
  return report(isDamaged ? 'failed /*stdin*\\ : Read error (39) : premature end' : 'ok');
}
