/**
 * The test reporter for a pipe: what tests print, skipped tests, each failure in full, and the totals in TAP's form.
 * Its progress goes to stderr.
 */

import { inspect } from 'node:util';

const PROGRESS_SECONDS = 15;

/** @param {AsyncIterable<import('node:test/reporters').TestEvent>} events */
export default async function* quietReporter(events) {
  const [failures, totals] = [/** @type {string[]} */ ([]), /** @type {string[]} */ ([])];
  let [seconds, passed] = [0, 0];
  // A timer, because one slow test can hold back all events for minutes.
  const progress = setInterval(() => {
    seconds += PROGRESS_SECONDS;
    process.stderr.write(`after ${seconds} s: ${passed} passed, ${failures.length} failed\n`);
  }, PROGRESS_SECONDS * 1000).unref();
  for await (const { type, data } of events) {
    if (type === 'test:pass' && data.skip === undefined && data.details.type !== 'suite') passed += 1;
    if (type === 'test:stdout' || type === 'test:stderr') yield data.message;
    else if (type === 'test:pass' && data.skip !== undefined) yield `skipped: ${data.name}\n`;
    else if (type === 'test:diagnostic') {
      if (data.file === undefined) totals.push(`# ${data.message}\n`);
      else yield `${data.message}\n`;
    } else if (type === 'test:fail') {
      const { error } = data.details;
      if ('failureType' in error && error.failureType === 'subtestsFailed') continue;
      yield `✖ ${data.name}\n`;
      failures.push(
        `\ntest at ${data.file}:${data.line}\n✖ ${data.name}\n${inspect(error.cause ?? error)}\n`,
      );
    }
  }
  clearInterval(progress);
  if (failures.length > 0) yield `\nfailing tests:\n${failures.join('')}\n`;
  yield totals.join('');
}
