/**
 * The line that an instance of a mutual pair keeps in the notes of the copies on its own node. The instances share no
 * state, so this is all that each knows of the other. A backup carries the line to the other node, where it is void.
 */

import * as z from 'zod';
import { formatNotesLine, hasPrefix, parseNotesLine } from './notes-line.ts';

export const INSTANCE_PREFIX = 'proxwarden-instance:';

const InstanceNote = z.object({
  cluster: z.string(),
  /** The `sharedDigest` of the instance's inventory. */
  inventory: z.string(),
  /** When the instance last wrote the line, epoch ms. */
  at: z.coerce.number().int(),
  /** The guest had onboot=1 before ProxWarden turned it off. */
  onboot: z.literal('1').optional(),
  /** The claim: this operation of the instance is moving the guest. */
  operation: z.string().optional(),
});
export type InstanceNote = z.infer<typeof InstanceNote>;

/** The line in the notes of a guest in that cluster; null: there is none, or it was written elsewhere. */
export function parseInstanceNote(description: string, cluster: string): InstanceNote | null {
  const values = parseNotesLine(description, INSTANCE_PREFIX);
  const note = values === null ? undefined : InstanceNote.safeParse(Object.fromEntries(values)).data;
  return note?.cluster === cluster ? note : null;
}

/** Returns the description with `note` at its end, in place of an earlier one; null only removes that. */
export function withInstanceNote(description: string, note: InstanceNote | null): string {
  const others = description.split(/\r?\n/).filter((text) => !hasPrefix(text, INSTANCE_PREFIX));
  const line = note === null ? '' : formatNotesLine(INSTANCE_PREFIX, Object.entries(note));
  return [others.join('\n').trimEnd(), line].filter((part) => part !== '').join('\n\n');
}
