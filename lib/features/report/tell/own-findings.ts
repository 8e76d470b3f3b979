/** Names the actions for the problems that the report's own poll has found before the daily check. Pure. */

import { INTERNAL } from '../../../model/internal.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { State } from '../../../model/state/state.ts';
import { claimsOf } from '../../../tell/notify/facts/items.ts';
import type { RequiredAction } from '../../../tell/notify/wording/action-required.ts';
import { listed } from '../../../util/text.ts';
import { reviewWarnings, type Examination } from '../../doctor/decide/review.ts';

interface Input {
  readonly inventory: Inventory;
  readonly state: State;
  readonly looked: Examination | null;
  readonly now: number;
}

/** `unprotected`: the guests for which the headline requires action. `shown`: the actions from the state. */
export function ownActions(
  { inventory, state, looked, now }: Input,
  unprotected: readonly string[],
  shown: readonly RequiredAction[],
): RequiredAction[] {
  if (looked === null || unprotected.length === 0) return [];
  const warnings = reviewWarnings({ inventory, state, haveGapsLasted: true }, looked).filter(
    ({ guests = [], isUnknown }) => isUnknown !== true && guests.some((name) => unprotected.includes(name)),
  );
  // The daily check omits obstacles that pass, such as a cooldown.
  if (warnings.length + shown.length === 0)
    warnings.push({
      key: 'blocked',
      title: `a failover of ${listed(unprotected)} would be blocked now`,
      text: 'to see the obstacle and its fix, run `proxwarden audit`',
    });
  return warnings
    .filter(({ key }) => !shown.some(({ title }) => title === state.needs[`ahead ${key}`]?.title))
    .map(({ key, title, text, next }) => ({
      since: now,
      container: null,
      title,
      text,
      next,
      [INTERNAL]: claimsOf({ key: `ahead ${key}` }, 'present'),
    }));
}
