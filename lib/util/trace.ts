/** The lines of `--debug`: one for each request, check and child process, when it has ended. */

import type { Clock } from './clock.ts';
import { messageOf } from './errors.ts';
import { redact } from './redact.ts';
import { plainText } from './text.ts';
import { formatDuration } from './units.ts';

interface Tracer {
  readonly clock: Clock;
  readonly print: (line: string) => void;
}

let tracer: Tracer | null = null;

/** Traces everything that this process starts during `work`. */
export async function withTracer<T>(given: Tracer, work: () => Promise<T>): Promise<T> {
  tracer = given;
  try {
    return await work();
  } finally {
    tracer = null;
  }
}

/** Starts the timing of `what`. The returned function prints its line. */
export function beginTrace(what: string): (result: string) => void {
  if (tracer === null) return () => undefined;
  const { clock, print } = tracer;
  const since = clock.now();
  return (result) =>
    print(`${what}: ${plainText(redact(result))} (${formatDuration(Math.max(clock.now() - since, 0))})`);
}

/** Traces `work`, and returns it. */
export function traced<T>(what: string, work: Promise<T>, resultOf: (value: T) => string): Promise<T> {
  if (tracer === null) return work;
  const end = beginTrace(what);
  void work.then(
    (value) => end(resultOf(value)),
    (error: unknown) => end(messageOf(error)),
  );
  return work;
}
