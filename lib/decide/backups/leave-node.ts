/** Words the command that moves the failing guests off an online node, and the data that it may lose. Pure. */

import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import { withFlags } from '../../model/steps/actions.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { DAY_MS, formatMoment, HOUR_MS } from '../../util/units.ts';
import { failoverNodeStep } from '../remedies/failed-node.ts';
import { failOverByPower } from '../remedies/running-node.ts';
import { chooseBackup, LATEST_BACKUP } from './choose.ts';
import { createdAtByHostClock } from './clocks.ts';
import { knownMacs } from './identity.ts';
import { backupsForTargets } from './storages.ts';

/** The backups keep aging, and the command must work until the first reminder replaces it. */
const READ_WITHIN_MS = 4 * HOUR_MS;

/** `byPower`: the node cannot stop these guests. */
export function leaveNodeAdvice(
  node: Target,
  guests: readonly { readonly guest: ProtectedGuest; readonly current: Copy }[],
  { inventory, observation, state, now }: Situation,
  { byPower = false } = {},
): Advice {
  const saved = guests.flatMap(({ guest, current }) => {
    const macs = knownMacs(guest, current, observation, state.containers[guest.name]);
    const backups = backupsForTargets(guest, current, guest.nodes, observation);
    const { chosen, tooOld } = chooseBackup(backups, { guest, current, macs, now });
    const backup = chosen ?? tooOld;
    if (backup === null) return [];
    const at = createdAtByHostClock(backup);
    return { guest, at, isTooOld: chosen === null || now - at + READ_WITHIN_MS > guest.backup.maxAgeMs };
  });
  const command = failoverNodeStep(inventory, node);
  if (saved.length === 0)
    return advice`run ${command} once it can create backups, because no earlier one is usable`;
  const oldest = Math.min(...saved.map(({ at }) => at));
  const days = Math.ceil((now - oldest + READ_WITHIN_MS) / DAY_MS);
  const accept = saved.some(({ isTooOld }) => isTooOld) ? `${days}d` : undefined;
  const unsaved = guests.flatMap(({ guest }) =>
    saved.some((each) => each.guest === guest) ? [] : guest.name,
  );
  const rest = unsaved.length === 0 ? '' : `. There is no usable backup of ${listed(unsaved)}`;
  const flags = { backup: LATEST_BACKUP, 'accept-data-loss': accept };
  const loses = `then loses at most its changes since ${formatMoment(oldest, now)}${rest}`;
  return byPower
    ? advice`migrate its working guests and ${failOverByPower(inventory, node, flags)}. Each guest ${loses}`
    : advice`run ${withFlags(command, flags)}. A guest whose fresh backup fails ${loses}`;
}
