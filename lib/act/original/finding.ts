/** A problem with an older copy, and how to fix it. */

import type { Advice } from '../../util/advice.ts';
import type { ActContext } from '../operation/context.ts';

export interface ReconcileFinding {
  readonly container: string;
  readonly text: string;
  /** The operator's step. */
  readonly next?: Advice | undefined;

  /** Two copies are running, or are about to. This must be alerted even if it is being fixed. */
  readonly loud?: boolean;
  /** Two copies are running, and only an operator may stop one. That comes before any other problem of the guest. */
  readonly runsTwice?: true;
  /** The operator must choose between two guests that each have data of their own. `text` states which. */
  readonly isChoice?: true;
  /** Fixes the problem and returns whether that succeeded; null: an operator must fix it. */
  readonly act: ((context: ActContext) => Promise<boolean>) | null;
  /** The problem resolves when a node recovers or a backup ends, so it is reported but requires no action. */
  readonly later?: true;
  /** The problem neither stops the guest nor risks its data, so its alert is only a warning. */
  readonly isHarmless?: boolean;
  /** No failover is possible until the problem is fixed. */
  readonly blocksFailover?: true;
  /** Identifies a problem that is notified even if the guest already has an alert. */
  readonly part?: string;
  /** An unlisted guest runs with this guest's MAC address. That has a separate alert. */
  readonly isDuplicate?: true;
  /** The fix prevents a second running copy (split-brain), so it applies even during a pause or maintenance. */
  readonly neverTwo?: boolean | undefined;
}
