/** Runs a command for several guests, so that one guest's failure does not keep it from the others. */

import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { EXIT, ProxwardenError, rethrowUnlessExpected, type ExitCode } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import type { Session } from '../session.ts';
import { printFailure, toCommandFailure } from '../terminal/print.ts';

/**
 * Does `work` for one guest after the other, and passes the results to `print`, unless all have failed. Then throws an
 * error that names the guests that have failed.
 */
export async function forEachGuest<T>(
  { signal, reporter, invocation: { io } }: Session,
  guests: readonly ProtectedGuest[],
  work: (guest: ProtectedGuest) => Promise<T>,
  print: (results: T[]) => ExitCode,
): Promise<ExitCode> {
  const results: T[] = [];
  const errors = new Map<string, ProxwardenError>();
  for (const guest of guests)
    try {
      results.push(await work(guest));
    } catch (error) {
      if (guests.length === 1) throw error;
      rethrowUnlessExpected(error, signal);
      errors.set(guest.name, error);
    }
  await reporter.end();
  if (errors.size === 0) return print(results);
  const distinct = new Map([...errors.values()].map((error) => [error.message, error]));
  for (const error of distinct.values()) printFailure(io, toCommandFailure(error));
  if (results.length > 0) print(results);
  const [code = EXIT.failed, otherCode] = new Set([...errors.values()].map(({ exitCode }) => exitCode));
  throw new ProxwardenError(`the command failed for ${listed([...errors.keys()], Infinity)}`, {
    exitCode: otherCode === undefined ? code : EXIT.failed,
  });
}
