/** Describes the plan of `init` for `backup.copy`, in lines for a terminal. Pure. */

import { VOLUME, VOLUME_FACTOR, type Budget, type BudgetGuest } from '../../../decide/backups/budget.ts';
import type { NodeStorage } from '../../../decide/backups/keepers.ts';
import { accountOf, floorFor, STOP_MARGIN } from '../../../decide/space/account.ts';
import { DEFAULT_COPY } from '../../../model/inventory/inventory.ts';
import { listed, shellWord } from '../../../util/text.ts';
import { formatSize } from '../../../util/units.ts';
import type { NodePlace } from '../decide/layout.ts';

const GIB = 1024 ** 3;
/** At the default rate, a move keeps a guest with a larger archive stopped for about ten more minutes. */
const LARGE_BYTES = 10 * 60 * DEFAULT_COPY.bytesPerSecond;

export function sizingLines({ loads, keepers }: Budget, places: readonly NodePlace[]): string[] {
  return places.map(({ node, storage, params }) => {
    const { need = 0, available = 0 } = loads.get(node) ?? {};
    const where = params === null ? storage : `${storage} (new, in ${params['path'] ?? ''})`;
    if (keepers.size === 0) return `  ${where} stays empty until you give it more space`;
    return `  ${where} needs up to ${formatSize(need)} of the ${formatSize(Math.max(available, 0))} that ${node} can spare`;
  });
}

/** Why a backup server on each node would be better for guests that fit; null: none is large. */
export function largeGuestsText({ keepers }: Budget, guests: readonly BudgetGuest[]): string | null {
  const large = guests.filter(({ name, archive }) => keepers.has(name) && archive > LARGE_BYTES);
  return large.length > 0
    ? `Each backup and each move would copy all of ${listed(large.map(({ name }) => name))}. That works, but there is a faster alternative.`
    : null;
}

/** The GiB of a file system for archives that need that many bytes. */
export function volumeGiB(need: number): number {
  const floor = floorFor(accountOf({ total: 0, used: 0 }), 'backup');
  return Math.ceil(Math.max(need * VOLUME_FACTOR, need + floor + STOP_MARGIN) / GIB);
}

/**
 * The commands that move a node's storage to a new volume in its thin pool, as one chain that ends at the first error.
 * The old files are deleted only once the volume is mounted and has them.
 */
export function volumeCommands(
  { storage, path }: NodeStorage & { readonly path: string },
  pool: string,
  gib: number,
): string[] {
  const device = deviceIn(pool);
  const [dir, old] = [shellWord(path), shellWord(`${path}.old`)];
  const entry = `${device} ${path.replaceAll(' ', '\\040')} ext4 defaults,discard,nofail 0 2`;
  return [
    `lvcreate -n ${VOLUME} -V ${gib}G -T ${pool}`,
    `mkfs.ext4 -q -m 0 ${device}`,
    `pvesm set ${storage} --disable 1`,
    `mv -T ${dir} ${old}`,
    `mkdir -p ${dir}`,
    `printf '%s\\n' ${shellWord(entry)} >>/etc/fstab`,
    'systemctl daemon-reload',
    `mount ${dir}`,
    `cp -a ${old}/. ${dir}`,
    `pvesm set ${storage} --is_mountpoint yes --disable 0`,
    `rm -r ${old}`,
  ].map((command, index, all) => (index < all.length - 1 ? `${command} &&` : command));
}

/** This works while the volume is mounted. It adds to the volume, since other files may take a part of it. */
export function enlargeCommand(pool: string, missingBytes: number): string {
  return `lvextend -r -L +${volumeGiB(missingBytes)}G ${deviceIn(pool)}`;
}

function deviceIn(pool: string): string {
  return `/dev/${pool.replace(/\/.*/, '')}/${VOLUME}`;
}
