/** Lets `status` show what `doctor` or `audit` has just predicted. */

import type { Inventory } from '../../../model/inventory/inventory.ts';
import { stateLocation } from '../../../state/directory/location.ts';
import { writePrediction } from '../../../state/polls/prediction.ts';
import { predictionOf, type Examination } from '../decide/review.ts';

/** Only for an examination of all guests. */
export function sharePrediction(inventory: Inventory, examined: Examination): void {
  const { at, runner } = examined.facts;
  if (runner.stateProblem === null)
    writePrediction(stateLocation(runner.stateDir).local, { at, ...predictionOf(inventory, examined) });
}
