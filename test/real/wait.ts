/** Bounded waiting on the driver's clock. */

import { messageOf } from '../../lib/util/errors.ts';
import type { Driver } from './driver.ts';

export interface Patience {
  /** Default: 300. */
  readonly seconds?: number;
  /** Default: 1. */
  readonly everySeconds?: number;
}

export type Condition<T> = () => T | false | null | undefined | Promise<T | false | null | undefined>;

export function assertNoSplitBrain({ observer }: Driver): void {
  if (observer.violations.size > 0) throw new Error(`split-brain: ${[...observer.violations].join('; ')}`);
}

/** Repeats `condition` until it returns a value. Errors count as "not yet", since nodes may be booting. */
export async function until<T>(
  driver: Driver,
  what: string,
  condition: Condition<T>,
  { seconds = 300, everySeconds = 1 }: Patience = {},
): Promise<T> {
  const deadline = driver.clock.now() + seconds * 1000;
  for (;;) {
    let lastError = '';
    try {
      const value = await condition();
      if (value !== false && value != null) return value;
    } catch (error) {
      lastError = `: ${messageOf(error)}`;
    }
    assertNoSplitBrain(driver);
    if (driver.clock.now() >= deadline) throw new Error(`waited ${seconds} s until ${what}${lastError}`);
    await driver.clock.sleep(everySeconds * 1000);
  }
}
