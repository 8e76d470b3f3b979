/**
 * What a later `init` compares and finds. Nothing records which values the owner has edited, so a value follows the
 * cluster only where the cluster shows that it no longer works.
 */

import type { Edit } from '../../../../inventory/edit.ts';
import type { Cluster, Inventory } from '../../../../model/inventory/inventory.ts';

/** One cluster of the inventory, as its files have it. */
export interface Written {
  readonly inventory: Inventory;
  readonly cluster: Cluster;
  readonly textOf: (file: string) => string;
}

export type EditOfFile = Edit & { readonly file: string };

export interface Difference {
  /** As the operator sees it before the question. */
  readonly text: string;
  readonly edits: readonly EditOfFile[];
  /** The node that this shows to be a new installation. */
  readonly newNode?: string;
  /** The storages on which the token then needs privileges. */
  readonly storages?: readonly string[];
  /** For after the change. */
  readonly advice?: string;
}

export interface Comparison {
  readonly differences: Difference[];
  /** The differences that `init` leaves to the operator. */
  readonly notes: string[];
  /** What could not be read, and so may differ too. */
  readonly unread: string[];
}

export function emptyComparison(): Comparison {
  return { differences: [], notes: [], unread: [] };
}
