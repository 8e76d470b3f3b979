/** Hooks around every test. scripts/dev/test.ts loads this file before the test files of a process. */

import { EventEmitter } from 'node:events';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { afterEach, before, beforeEach } from 'node:test';
import { assertFired } from './harness/armed.ts';

const TIMES = process.env['PROXWARDEN_TIMES'];
const STAT = '/proc/self/stat';

// A coverage run has no bundler that defines it.
Object.assign(globalThis, { PROXWARDEN_BUILD: 'test' });

/** The CPU time of this process and of its ended children. Only Linux reports the latter, in hundredths of a second. */
function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const children = existsSync(STAT) ? (readFileSync(STAT, 'utf8').split(') ')[1]?.split(' ', 15) ?? []) : [];
  return (user + system) / 1e6 + (Number(children[13] ?? 0) + Number(children[14] ?? 0)) / 100;
}

/** Call it once the test files are loaded. Some play a story meanwhile, whose faults would count for a running test. */
export let beginTests: () => void;
const loaded = new Promise<void>((resolve) => (beginTests = resolve));
before(() => loaded);

// Under Node.js 20, tests that run at the same time listen to one signal of each hook, and it would warn of a leak.
const { defaultMaxListeners } = EventEmitter;
EventEmitter.defaultMaxListeners = 0;

let counted = 0;
beforeEach(() => {
  if (TIMES !== undefined && counted === 0) counted = cpuSeconds();
});

afterEach(({ name }) => {
  if (TIMES !== undefined) {
    // Tests that run at the same time share their CPU time, which counts for the one that ends next.
    const earlier = counted;
    counted = cpuSeconds();
    appendFileSync(TIMES, `${(counted - earlier).toFixed(2)} ${name.replaceAll('\n', ' ')}\n`);
  }
  assertFired();
});

EventEmitter.defaultMaxListeners = defaultMaxListeners;
