/** Describes why a guest's copies can't be trusted, in the same words for a blocked failover and for `doctor`. Pure. */

import type { Copies } from './find-copies.ts';

/** The problems of `copies`, and the operator's next step. */
export function problemAdvice({
  problems,
  unread,
  unsettled,
  oldNode,
  next,
  forget,
  partialIn = [],
}: Copies): {
  text: string;
  fix: string;
} {
  if (unsettled !== undefined) return { text: unsettled.text, fix: unsettled.next };
  if (oldNode !== undefined) return { text: problems.join('; '), fix: `bring ${oldNode.node} back online` };
  if (forget !== undefined && problems.length === 1) return { text: problems.join('; '), fix: forget };
  if (next !== undefined && partialIn.length === problems.length)
    return { text: problems.join('; '), fix: next };
  return {
    text: problems.join('; '),
    fix:
      unread.length === problems.length
        ? 'bring that node back online, or add `shell:` to the inventory so that the config can be read on another node'
        : 'correct the inventory, or the notes of that copy',
  };
}
