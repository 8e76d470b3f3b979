import { parseConfig, parseProperties } from '../guests/config.ts';
import type { Kind } from '../guests/kind.ts';
import { disksOf, volumeIn } from '../guests/vm/vm-disks.ts';

/**
 * A guest's config as stored in its archive: without the lock and snapshots and, for a VM, without unused disks and
 * pending changes, but with a map of the archived drives. A cloud-init password remains in plain text.
 */
export function archivedConfig(kind: Kind, text: string): string {
  const unlocked = text.replace(/\n\[[\s\S]*$/, '').replaceAll(/^(lock|parent): .*\n/gm, '');
  if (kind === 'lxc') return unlocked;
  const now = unlocked.replaceAll(/^unused\d+: .*\n/gm, '');
  const drives = disksOf(parseConfig(text)).filter(([, value]) => isSaved(value));
  const map = drives.map(([key, value]) => {
    const [storage = ''] = volumeIn(value).split(':', 1);
    return `#qmdump#map:${key}:drive-${key}:${storage}:${formatOf(value)}:\n`;
  });
  return `${now}${map.join('')}`;
}

/** Whether a VM's disk is included in backups, which is the case unless it has `backup=0`. */
export function isSaved(drive: string): boolean {
  return parseProperties(drive).get('backup') !== '0';
}

export function formatOf(drive: string): string {
  return /\.(qcow2|vmdk)$/.exec(volumeIn(drive))?.[1] ?? 'raw';
}
