import { HOLD_FILE, HOLD_TEXT } from '../model/cluster/boot-hold.ts';
import type { LocalNode } from '../model/cluster/local-node.ts';
import { readText } from '../state/durable.ts';

export function systemNode(root = ''): LocalNode {
  return { hasCurrentHold: () => readText(`${root}/etc/${HOLD_FILE}`) === HOLD_TEXT };
}
