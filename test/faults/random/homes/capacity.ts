/** How many guests the hardware of a home could protect, whatever its partitions are. It shares no code with the budget. */

import { sum } from '../../../../lib/util/lists.ts';
import { ARCHIVE_SHARE, DATA_DISK, SYSTEM_USED, type Guest, type Layout, type Node } from './layout.ts';

export function reserveOf(size: number): number {
  return Math.max(size / 10, 5);
}

/**
 * A guest fits if another node has the memory and the disk space to run it during the outage of its node. Without a
 * shared storage, that node also needs one archive of it, and its own node the space to write one. Small guests come first.
 */
export function physicallyFitting({ nodes, backupsOn }: Layout, guests: readonly Guest[]): number {
  const archiveOf = ({ used }: Guest): number =>
    backupsOn === 'nas' || backupsOn === 'pbs' ? 0 : used * ARCHIVE_SHARE;
  const targets = new Map<Guest, string>();
  const fits = ({ name, system, pool, memory }: Node): boolean => {
    const own = guests.filter(({ node }) => node === name);
    const kept = guests.filter((guest) => targets.get(guest) === name);
    const written = Math.max(0, ...own.filter((guest) => targets.has(guest)).map(archiveOf));
    const archives = sum(kept.map(archiveOf)) + written;
    const onMainDisk = Math.max(archives - (backupsOn === 'data' ? DATA_DISK : 0), 0);
    return nodes.every((down) => {
      const running = [...own, ...kept.filter(({ node }) => node === down.name)];
      const data = sum(running.map(({ used }) => used));
      return (
        sum(running.map((guest) => guest.memory)) <= memory &&
        data + onMainDisk <= system + pool - SYSTEM_USED - reserveOf(system)
      );
    });
  };
  for (const guest of guests.toSorted((a, b) => a.used - b.used)) {
    const isPlaced = nodes.some(
      ({ name }) => name !== guest.node && targets.set(guest, name) && nodes.every(fits),
    );
    if (!isPlaced) targets.delete(guest);
  }
  return targets.size;
}
