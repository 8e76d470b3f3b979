/** The guests that a cluster's next list should contain. Pure. */

import type { Inventory } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';

/** Those of the last poll, or else of the inventory, and the copies that operations have recorded since. */
export function expectedVmids(
  { guests }: Pick<Inventory, 'guests'>,
  { knownVmids, containers }: Pick<State, 'knownVmids' | 'containers'>,
  cluster: string,
): number[] {
  const seen = knownVmids?.[cluster]?.seen;
  const originals = Object.values(guests).filter(
    ({ name }) => seen === undefined && containers[name]?.known?.isOriginalGone !== true,
  );
  const copies = Object.values(containers).flatMap(({ current, known, attempts }) => [
    ...(current === null ? [] : [current]),
    ...(known?.copies ?? []),
    ...attempts,
  ]);
  const recorded = [...originals, ...copies].filter((copy) => copy.cluster === cluster);
  return [...(seen ?? []), ...recorded.map(({ vmid }) => vmid)];
}
