/** The load of a guest that is working, for example on an update. The figures are typical, not measured. */

import type { World } from '../world.ts';
import type { LabCopy } from './copy.ts';

export type LoadKind = 'cpu' | 'disk' | 'network';

/** Times are epoch milliseconds. */
export interface Load {
  readonly kind: LoadKind;
  readonly since: number;
  readonly until: number;
}

/** Bytes per millisecond. */
const RATE = 5_000;

/** Keeps the running copies of a guest busy for `ms`, or until they stop. */
export function addLoad({ core, guests, statd }: World, hostname: string, kind: LoadKind, ms: number): void {
  statd.note();
  for (const copy of guests.copies())
    if (copy.hostname === hostname) copy.load = { kind, since: core.now(), until: core.now() + ms };
}

/** What its load adds to a copy's figures: busy cores, and the bytes that it has written and received. */
export function loadFigures({ core }: World, copy: LabCopy | undefined): Record<LoadKind, number> {
  const figures = { cpu: 0, disk: 0, network: 0 };
  if (copy?.load === undefined) return figures;
  const { kind, since, until } = copy.load;
  const now = core.now();
  return { ...figures, [kind]: kind === 'cpu' ? Number(now < until) : (Math.min(now, until) - since) * RATE };
}
