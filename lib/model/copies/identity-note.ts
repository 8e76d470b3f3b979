/**
 * The notes line with what cannot be seen from a guest's configs, so that hosts with another state identify it alike.
 * Unlike the lineage line, it passes from copy to copy with the operator's text.
 */

import { formatNotesLine, hasPrefix, parseNotesLine } from './notes-line.ts';

const PREFIX = 'proxwarden-identity:';

export interface IdentityNote {
  /** The MAC addresses that the guest has or has had, once an operator has adopted it with a new one. */
  readonly macs: readonly string[];
  /** The vmids that do not belong to a copy, although they once did or look like it: `home/101`. */
  readonly others: readonly string[];
}

export const NO_IDENTITY_NOTE: IdentityNote = { macs: [], others: [] };

export function vmidKey({ cluster, vmid }: { readonly cluster: string; readonly vmid: number }): string {
  return `${cluster}/${vmid}`;
}

export function parseIdentityNote(description: string, container: string): IdentityNote {
  const values = description.includes(PREFIX) ? parseNotesLine(description, PREFIX) : null;
  if (values?.get('container') !== container) return NO_IDENTITY_NOTE;
  const list = (name: string): string[] => values.get(name)?.split(',').filter(Boolean) ?? [];
  return { macs: list('macs'), others: list('others') };
}

/** Returns the description with `note` at its end, in place of an earlier one. An empty note only removes that. */
export function withIdentityNote(
  description: string,
  container: string,
  { macs, others }: IdentityNote,
): string {
  const rest = description
    .split(/\r?\n/)
    .filter((text) => !hasPrefix(text, PREFIX))
    .join('\n')
    .trimEnd();
  if (macs.length + others.length === 0) return rest;
  const values = { container, macs: macs.join() || undefined, others: others.join() || undefined };
  return [rest, formatNotesLine(PREFIX, Object.entries(values))].filter(Boolean).join('\n\n');
}
