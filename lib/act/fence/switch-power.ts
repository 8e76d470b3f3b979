/** Sends a power command and reads back the result, whatever the device responded. */

import type { FenceDriver, PowerRead } from '../../fence/switch.ts';
import { messageOf } from '../../util/errors.ts';
import { pollUntil } from '../../util/poll.ts';
import type { ActContext } from '../operation/context.ts';

/** Allows for a plug's relay, or a BMC that delays the command. */
const SWITCHED_WITHIN_MS = 30_000;
const POLL_MS = 1_000;

interface PowerCommand {
  readonly send: () => Promise<void>;
  readonly isDone: (power: PowerRead['power']) => boolean;
  readonly withinMs?: number;
}

/** `trouble`: why the device did not accept the command, or null if it did. Rejects only when the signal aborts. */
export async function switchPower(
  { runtime: { clock }, signal }: Pick<ActContext, 'runtime' | 'signal'>,
  driver: Pick<FenceDriver, 'status'>,
  { send, isDone, withinMs = SWITCHED_WITHIN_MS }: PowerCommand,
): Promise<{ readonly trouble: string | null; readonly read: PowerRead }> {
  let trouble: string | null = null;
  try {
    await send();
  } catch (error) {
    if (signal?.aborted === true) throw error;
    trouble = messageOf(error);
  }
  // If the response was lost, the command may have run, so read the status once. After an accepted command, a slow
  // device gets the full timeout.
  const read = await pollUntil(clock, signal, {
    what: 'the fence device to switch',
    everyMs: POLL_MS,
    limitMs: trouble === null ? withinMs : 0,
    read: () => driver.status(signal),
    isDone: ({ power }) => isDone(power),
  });
  return { trouble, read };
}
