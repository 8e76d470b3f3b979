/** Rechecks the guests whose checks have timed out, without delaying a poll (decide/health/slow.ts). */

import { recheck } from '../../act/operation/recheck.ts';
import { isRecheckDue } from '../../decide/health/slow.ts';
import type { Session } from '../session.ts';
import type { FinishedRun } from './housekeeping.ts';

export async function recheckSlowGuests(
  session: Session,
  { observation, busy, background }: FinishedRun,
): Promise<void> {
  const { containers } = session.state.read();
  const rechecks = Object.values(session.inventory.guests).map(async (guest) => {
    const record = containers[guest.name];
    if (record === undefined || busy.has(guest.name)) return;
    if (!isRecheckDue(guest, record, observation, session.runtime.clock.now())) return;
    const work = async (signal: AbortSignal | undefined): Promise<void> =>
      void (await recheck({ ...session, guest, signal }));
    if (!background(`recheck of ${guest.name}`, work)) await work(session.signal);
  });
  await Promise.all(rechecks);
}
