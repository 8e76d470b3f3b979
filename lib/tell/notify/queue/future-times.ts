/** Corrects the times that the outbox got before the clock was set back (invariant 20). Pure. */

import { isSetBack, moveBefore, timesIn } from '../../../model/state/clock-skew.ts';
import type { Outbox } from './queue.ts';

/** Moves its notices and messages into the past. A promise lasts as long after its message as before. */
export function correctFutureTimes({ waiting, held, incidents }: Outbox, now: number): void {
  const open = Object.values(incidents);
  const messages = open.flatMap(({ sent }) => Object.values(sent));
  const notices = [
    ...[...waiting, ...held].map(({ notice }) => notice),
    ...open.flatMap(({ cause, event, asking }) => [cause, event, asking]),
  ];
  const times = [
    ...timesIn(notices, 'at', 'seenAt'),
    ...timesIn(open, 'polledAt', 'answeredAt', 'alertedAt', 'remindedAt'),
    ...timesIn([...messages, ...messages.map(({ other }) => other)], 'at'),
  ];
  if (!times.some(({ at }) => isSetBack(at, now))) return;
  for (const sent of messages) if (sent.until !== undefined) sent.until -= Math.max(sent.at - now, 0);
  moveBefore(times, now);
}
