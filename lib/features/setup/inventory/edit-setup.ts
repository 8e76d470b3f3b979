/**
 * Adds alert targets and fences to the text of a file that `init` has just written. The rest of the text is unchanged.
 * Pure.
 */

import { isSeq, parseDocument, stringify } from 'yaml';
import { FailedError } from '../../../util/errors.ts';

const STYLE = { lineWidth: 0, singleQuote: true } as const;

export function withNotify(text: string, notify: object): string {
  return `${text}\n# Where alerts go. \`proxwarden notify test\` sends a test.\n${stringify({ notify }, STYLE)}`;
}

export function withHeartbeat(text: string, heartbeat: object): string {
  return `${text}\n# This monitor alerts when ProxWarden cannot.\n${stringify({ heartbeat }, STYLE)}`;
}

/** Puts the fence before the node's others, so that `manual` remains for when the plug does not respond. */
export function withFence(text: string, node: string, fence: object): string {
  const fences: unknown = parseDocument(text).getIn(['nodes', node, 'fence'], true);
  const start = isSeq(fences) && fences.flow === true ? fences.range?.[0] : undefined;
  if (start === undefined)
    throw new FailedError(`the fence list of ${node} was edited during the setup; add its plug manually`);
  const entry = stringify(fence, { ...STYLE, collectionStyle: 'flow' }).trim();
  return `${text.slice(0, start + 1)} ${entry},${text.slice(start + 1)}`;
}
