/**
 * Part of `uninstall`: turns onboot on again for guests with `autostart: proxwarden`, which nothing else would start
 * after a boot.
 */
import { observeGuestsFresh } from '../../../act/operation/observe-fresh.ts';
import { setConfig } from '../../../act/operation/read-back.ts';
import { busyGuests } from '../../../act/operation/running.ts';
import { quorateApi } from '../../../act/operation/steps.ts';
import type { Invocation } from '../../../cli/command.ts';
import type { CommonArgs } from '../../../cli/directories.ts';
import { openSession } from '../../../cli/session.ts';
import { printErr } from '../../../cli/terminal/print.ts';
import { askYesNo, prompterFor } from '../../../cli/terminal/prompt.ts';
import { copiesOf } from '../../../decide/copies/find-copies.ts';
import { copyName } from '../../../decide/copies/names.ts';
import { onbootReturnObstacle } from '../../../decide/copies/onboot-return.ts';
import { guestCommand } from '../../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../../model/cluster/guest-lookup.ts';

/**
 * Reports each guest that keeps onboot=0, and why. With `--yes` or without a terminal, onboot stays off if its previous
 * value is unknown.
 */
export async function restoreOnboot(
  args: CommonArgs & { readonly yes: boolean },
  invocation: Invocation,
): Promise<void> {
  const log = (text: string): void => printErr(invocation.io, text);
  const session = await openSession(args, invocation, { lenient: true });
  try {
    const records = session.state.read().containers;
    const guests = Object.values(session.inventory.guests).filter(
      ({ name, mode, failover }) =>
        records[name]?.onbootBefore !== undefined ||
        (mode === 'protect' && failover.autostart === 'proxwarden'),
    );
    if (guests.length === 0) return;
    const asker = args.yes ? null : prompterFor(invocation);
    for (const guest of guests) {
      // Read each guest only now, since the previous prompt may have taken a long time.
      const observation = await observeGuestsFresh(session, [guest], { services: false, backups: false });
      const record = records[guest.name];
      const copies = copiesOf(guest, observation, record);
      const { current } = copies;
      const detail = current === null ? undefined : detailOfCopy(observation, current);
      if (current === null || detail === undefined) {
        log(`${guest.name} cannot be read. If it still has onboot=0, it will not start at boot.`);
        continue;
      }
      if (detail.onboot) continue;
      const name = `${guest.name} (${copyName(current, guest.cluster)})`;
      const obstacle = busyGuests(session).busy.has(guest.name)
        ? 'an operation is running'
        : detail.lock === null
          ? onbootReturnObstacle(guest, copies, observation, record)
          : `it is locked (${detail.lock})`;
      const question = `The original onboot setting of ${name} is unknown. Start it at boot?`;
      const isWanted = async (): Promise<boolean> =>
        record?.onbootBefore === 'on' || (asker !== null && askYesNo(asker, question, true));
      if (obstacle === null && (await isWanted())) {
        await setConfig(session, await quorateApi(session, current.cluster), current, { onboot: true });
        log(`${name} has onboot=1 again.`);
      } else
        log(
          `${name} keeps onboot=0${obstacle === null ? '' : `, because ${obstacle}`}. To start it at boot, make sure that its other copies have onboot=0, then run \`${guestCommand(current, 'set', '--onboot 1')}\` on ${current.node}.`,
        );
    }
  } finally {
    await session.close();
  }
}
