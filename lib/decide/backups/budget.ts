/**
 * Plans which node keeps each guest's archives, how many, and in how much space. A wrong estimate here only makes a
 * backup fail, since each backup and copy is watched (archive-space.ts). Pure.
 */

import { sum } from '../../util/lists.ts';
import { formatShortfall } from '../../util/units.ts';

/** The thin volume for a node's storage. */
export const VOLUME = 'proxwarden';
/** A new volume has this multiple of what its archives need, for its reserve and for growth. */
export const VOLUME_FACTOR = 1.4;

/** All sizes are bytes. */
export interface BudgetNode {
  readonly name: string;
  /** What archives may still take of its file system. */
  readonly free: number;
  /** What restores may take of its restore storage. */
  readonly pool: number;
  /** Both come from the same disk, as on ZFS. */
  readonly isOneDisk: boolean;
  /** Its archives have a thin volume in that pool. */
  readonly hasVolume?: boolean;
  /** Backup jobs write to that file system too. */
  readonly hasJobs: boolean;
  readonly memoryFree: number;
  /** Supposes that the archives get a volume in the pool if they need one. */
  readonly mayGetVolume?: boolean;
}

export interface BudgetGuest {
  readonly name: string;
  readonly node: string;
  /** The nodes that may keep its archives, in the inventory's order. */
  readonly targets: readonly string[];
  readonly keep: number;
  readonly archive: number;
  /** The temporary copy of suspend mode; 0: the backup needs none. */
  readonly temporary: number;
  /** What a restore takes of the pool. */
  readonly restore: number;
  readonly memory: number;
  /** How many archives of a recovered copy a job would retain during an outage; 0: no job backs it up. */
  readonly ofJob: number;
  /** By node: what its archives take now, and what the planned ones replace. */
  readonly stored: Readonly<Record<string, number>>;
  /** Another node keeps its archives already. */
  readonly isServed: boolean;
}

export interface Shortage {
  readonly node: string;
  readonly bytes: number;
  readonly purpose: 'archives' | 'restore';
}

export interface Budget {
  /** By guest that fits. */
  readonly keepers: ReadonlyMap<string, string>;
  /** By guest that does not fit. */
  readonly shortages: ReadonlyMap<string, readonly Shortage[]>;
  /** By node: the most that archives take, in an outage of any length or on the way back, and what they may take. */
  readonly loads: ReadonlyMap<string, Pick<Load, 'need' | 'available'>>;
}

interface Load {
  readonly need: number;
  readonly available: number;
  readonly shortages: readonly Shortage[];
  readonly hasMemory: boolean;
}

/** Keeps one archive of each guest if more guests fit that way. */
export function bestBudget(
  nodes: readonly BudgetNode[],
  guests: readonly BudgetGuest[],
): Budget & { readonly keepsOne: boolean } {
  const wanted = budget(nodes, guests);
  const least = budget(
    nodes,
    guests.map((guest) => ({ ...guest, keep: 1 })),
  );
  // The guests that fit in neither way lack only what a single archive needs.
  const shortages = new Map(
    [...wanted.shortages].map(([name, own]) => [name, least.shortages.get(name) ?? own]),
  );
  return least.keepers.size > wanted.keepers.size
    ? { ...least, keepsOne: true }
    : { ...wanted, shortages, keepsOne: false };
}

/**
 * The guests that are served come first, and then the smallest. Each gets its first target with the space, and if
 * possible with the memory.
 */
export function budget(nodes: readonly BudgetNode[], guests: readonly BudgetGuest[]): Budget {
  const keepers = new Map<string, string>();
  const optionsOf = (guest: BudgetGuest) =>
    guest.targets.map((target) => {
      const supposed = new Map(keepers).set(guest.name, target);
      const loads = nodes
        .filter(({ name }) => name === target || name === guest.node)
        .map((node) => ({ node, ...loadOf(node, guests, supposed) }));
      const hasMemory = loads.every((load) => load.node.name !== target || load.hasMemory);
      return { target, hasMemory, shortages: loads.flatMap(({ shortages }) => shortages) };
    });
  const ranked = guests.toSorted((a, b) => Number(b.isServed) - Number(a.isServed) || a.archive - b.archive);
  for (const guest of ranked) {
    const fitting = optionsOf(guest).filter(({ shortages }) => shortages.length === 0);
    const best = fitting.find(({ hasMemory }) => hasMemory) ?? fitting[0];
    if (best !== undefined) keepers.set(guest.name, best.target);
  }
  const missing = (shortages: readonly Shortage[]): number => sum(shortages.map(({ bytes }) => bytes));
  const leastShortage = (guest: BudgetGuest): readonly Shortage[] =>
    optionsOf(guest)
      .map(({ shortages }) => shortages)
      .toSorted((a, b) => missing(a) - missing(b))[0] ?? [];
  return {
    keepers,
    shortages: new Map(
      guests.filter(({ name }) => !keepers.has(name)).map((guest) => [guest.name, leastShortage(guest)]),
    ),
    loads: new Map(nodes.map((node) => [node.name, loadOf(node, guests, keepers)])),
  };
}

function loadOf(node: BudgetNode, all: readonly BudgetGuest[], keepers: ReadonlyMap<string, string>): Load {
  const { name, free, pool, isOneDisk, hasJobs, memoryFree, mayGetVolume = false } = node;
  const planned = all.filter((guest) => keepers.has(guest.name));
  const kept = planned.filter((guest) => keepers.get(guest.name) === name);
  const own = planned.filter((guest) => guest.node === name);
  const inWorstOutage = (of: (guest: BudgetGuest) => number): number =>
    largest(kept, ({ node: down }) => sum(kept.filter((guest) => guest.node === down).map(of)));
  const retained = (guests: readonly BudgetGuest[]): number =>
    sum(guests.map(({ keep, archive }) => keep * archive));
  // Alone, a node also retains the archives of its own guests, the protected one of each recovered guest, and one
  // that is being written.
  const alone =
    retained(own.filter(({ ofJob }) => ofJob === 0)) +
    inWorstOutage(({ archive, ofJob }) => archive * (1 + (hasJobs ? ofJob : 0))) +
    largest([...own, ...kept], ({ archive, temporary }) => archive + temporary);
  // On the way back, a guest's retained archives give way to that of its original and its first backup. The guest
  // that is returning needs one more.
  const wayBack =
    sum(own.map(({ keep, archive }) => Math.max(keep, 2) * archive)) +
    largest(own, ({ archive, temporary }) => archive + temporary);
  const need = retained(kept) + Math.max(alone, wayBack);
  const restores = inWorstOutage(({ restore }) => restore);
  const stored = sum(planned.map((guest) => guest.stored[name] ?? 0));
  const available = free + stored - (isOneDisk ? restores : 0);
  // The backups of an outage give way to its restores, but the retained archives are there already.
  const inPool = restores > 0 && node.hasVolume === true ? Math.max(retained(kept) - stored, 0) : 0;
  const shortages: Shortage[] = [
    { node: name, purpose: 'archives', bytes: need - available },
    { node: name, purpose: 'restore', bytes: isOneDisk ? 0 : restores + inPool - Math.max(pool, 0) },
  ];
  const fitsOnVolume = mayGetVolume && need * VOLUME_FACTOR + restores <= pool;
  return {
    need,
    available,
    shortages: fitsOnVolume ? [] : shortages.filter(({ bytes }) => bytes > 0),
    hasMemory: inWorstOutage(({ memory }) => memory) <= memoryFree,
  };
}

function largest<T>(all: readonly T[], sizeOf: (each: T) => number): number {
  return Math.max(0, ...all.map(sizeOf));
}

/** `pve1 lacks 12 GiB for its archives, and pve2 lacks 40 GiB for its restore` */
export function shortageText(shortages: readonly Shortage[]): string {
  return shortages
    .map(({ node, bytes, purpose }) => `${node} lacks ${formatShortfall(bytes)} for its ${purpose}`)
    .join(', and ');
}
