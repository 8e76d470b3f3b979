import { nodeKey } from '../cluster/node-key.ts';
import type { State } from './state.ts';

/** Whether `proxwarden maintenance` covers the guest or its node. */
export function isInMaintenance({ maintenance, containers }: State, name: string): boolean {
  const current = containers[name]?.current;
  return maintenance[name] !== undefined || (current != null && maintenance[nodeKey(current)] !== undefined);
}
