/** The copy that one attempt of an operation creates. */

import type { GuestKind } from '../cluster/guest-kind.ts';

/** The copy of an attempt. After an attempt whose copy was started, the next one takes the next epoch and vmid. */
export interface AttemptCopy {
  readonly cluster: string;
  readonly node: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
  readonly epoch: number;
}
