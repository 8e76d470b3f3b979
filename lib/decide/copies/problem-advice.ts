/** Describes why a guest's copies can't be trusted, in the same words for a blocked failover and for `doctor`. Pure. */

import { joinAdvice, type Advice } from '../../util/advice.ts';
import type { Copies } from './find-copies.ts';

/** The problems of `copies`, and the operator's next step. */
export function problemAdvice({ problems, unread, unsettled, oldNode, next, forget }: Copies): {
  text: string;
  fix: Advice;
} {
  if (unsettled !== undefined) return { text: unsettled.text, fix: unsettled.next };
  if (oldNode !== undefined) return { text: problems.join('; '), fix: `bring ${oldNode.node} back online` };
  const steps = [next ?? [], forget ?? []].flat();
  const fix =
    steps.length > 0
      ? joinAdvice(steps, '; ')
      : unread.length === problems.length
        ? 'bring that node back online, or add `shell:` to the inventory so that the config can be read on another node'
        : 'correct the inventory, or the notes of that copy';
  return { text: problems.join('; '), fix };
}
