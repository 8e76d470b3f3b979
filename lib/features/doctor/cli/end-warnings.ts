/** Lets `doctor` end the warnings of the daily check whose cause it no longer finds. */

import type { Invocation } from '../../../cli/command.ts';
import { printWarnings } from '../../../cli/terminal/print.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { openState } from '../../../state/store.ts';
import { messageOf, rethrowUnlessExpected } from '../../../util/errors.ts';
import { predictionOf, reviewWarnings, type Examination } from '../decide/review.ts';

/** The next poll sends the all-clear. The daily check stays due, since the service may have another inventory. */
export async function endRepairedWarnings(
  inventory: Inventory,
  examined: Examination,
  { runtime, io, signal }: Invocation,
): Promise<void> {
  const { state, runner } = examined.facts;
  const earlier = state.ahead?.found ?? [];
  if (earlier.length === 0) return;
  const found = reviewWarnings({ inventory, state, haveGapsLasted: true }, examined);
  // A new obstacle may only hide an earlier one, and is for the daily check to report.
  const hasNews = found.some(({ key }) => !earlier.some((old) => old.key === key));
  if (hasNews || found.length === earlier.length) return;
  try {
    await openState(runner.stateDir, runtime).update((s) => {
      if (s.ahead === null || s.ahead.at !== state.ahead?.at) return;
      s.ahead = { ...s.ahead, found, ...predictionOf(inventory, examined) };
    });
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    printWarnings(io, [`\`status\` shows the earlier warnings until the next check: ${messageOf(error)}`]);
  }
}
