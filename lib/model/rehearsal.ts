/** A rehearsal of a node failure. It is stored in the journal, so that any later run can revert everything. */

import * as z from 'zod';
import { guestLabel, GuestKind } from './cluster/guest-kind.ts';

export const Rehearsal = z.object({
  cluster: z.string(),
  /** The node that loses its power. */
  node: z.string(),
  /** When the power was about to be cut, epoch ms; null: not yet. */
  cutAt: z.number().nullable(),
  /** Until when (epoch ms) the rehearsal waits for the node, and its guests are in maintenance. */
  until: z.number(),
  /** Everything that ran in the cluster. */
  guests: z.array(
    z.object({
      type: GuestKind,
      vmid: z.number().int(),
      node: z.string(),
      name: z.string(),
      /** The guest's name, if it is in the inventory with `mode: protect`; null: it is not. */
      container: z.string().nullable(),
    }),
  ),
  /** Nodes whose guests the rehearsal may have stopped. */
  down: z.array(z.string()),
  /** Guests that are in maintenance for the rehearsal. */
  held: z.array(z.string()),
  /** The vmids that the rehearsal's own container and its copies may take. */
  vmids: z.array(z.number().int()),
});
export type Rehearsal = z.infer<typeof Rehearsal>;
export type RunningGuest = Rehearsal['guests'][number];

/** The name of the rehearsal's own container. It can't collide, because inventory names have no capitals. */
export const REHEARSAL_GUEST_NAME = 'Rehearsal';

/** `CT 101 (web)`. */
export function labelWithName(guest: Pick<RunningGuest, 'type' | 'vmid' | 'name'>): string {
  const { name } = guest;
  return `${guestLabel(guest)}${name === '' ? '' : ` (${name})`}`;
}
