/** Recognizes a node that is powered off only for a moment. Pure. */

import type { State } from '../../model/state/state.ts';
import { HOUR_MS } from '../../util/units.ts';

/** A power cycle takes seconds. One that is still unfinished after this time has lost its journal. */
const ABANDONED_AFTER_MS = HOUR_MS;

/** Whether the node (`cluster/node`) is about to be powered on again, so that its "off" proves nothing. */
export function isBeingPowerCycled(
  { powerCycles }: Pick<State, 'powerCycles'>,
  place: string,
  now: number,
): boolean {
  const cycle = powerCycles?.[place];
  return cycle?.isDone === false && now - cycle.at < ABANDONED_AFTER_MS;
}
