/**
 * Draws operations on a fake terminal. Each line on stdin (JSON) has the events of a story, and the messages go to stderr as
 * lines. A zero byte on both outputs ends a story.
 */

import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Event } from '../../../lib/model/events.ts';
import { INTERNAL } from '../../../lib/model/internal.ts';
import { createReporter } from '../../../lib/tell/progress/reporter.ts';

interface Story {
  readonly events: readonly Event[];
  readonly columns: number;
  readonly ascii: boolean;
  readonly brief: boolean;
  /** How long the drawing stays on the screen. Its cost is printed on stderr, in ms of CPU time. */
  readonly staysMs?: number;
}

for await (const text of createInterface({ input: process.stdin })) {
  const input: unknown = JSON.parse(text);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- written by the test beside it
  const { events, columns, ascii, brief, staysMs } = input as Story;
  Object.assign(process.stdout, { isTTY: true, columns, rows: 24 });
  // Each event comes a second after the one before.
  let now = 0;
  const reporter = createReporter({
    io: { err: (line) => void process.stderr.write(`${line}\n`), tty: true, columns, ascii },
    clock: { now: () => now, sleep: () => Promise.resolve() },
    level: 'info',
    json: false,
    steps: true,
    brief,
  });
  for (const event of events) {
    // JSON has no symbol keys.
    const isQueued = event.kind === 'note' && event.text === 'queued';
    reporter.report(isQueued ? { ...event, [INTERNAL]: { untilStarted: true } } : event);
    await new Promise((resolve) => setImmediate(resolve));
    now += 1000;
  }
  if (staysMs !== undefined) {
    const before = process.cpuUsage();
    await sleep(staysMs);
    const { user, system } = process.cpuUsage(before);
    process.stderr.write(`the processor, in ms${Math.round((user + system) / 1000)}\n`);
  }
  await reporter.end();
  process.stdout.write('\0');
  process.stderr.write('\0');
}
