/** The common interface of all devices that cut a node's power. */

import type { FenceStatus } from '../model/cluster/fence-status.ts';

export interface FenceDriver {
  readonly name: string;
  /** How long a reading may take where no proof waits for it; absent: five seconds. */
  readonly statusTimeoutMs?: number | undefined;
  /** What makes a slow reading faster. */
  readonly speedUp?: string | undefined;
  /** Reads the power state. If the device does not respond, returns `unknown` with the reason instead of throwing. */
  readonly status: (signal?: AbortSignal) => Promise<PowerRead>;
  /**
   * Powers off. Idempotent. Throws FailedError if the device rejects the command; only `status` proves the power is
   * off.
   */
  readonly off: (signal?: AbortSignal) => Promise<void>;
}

export interface PowerRead {
  readonly power: FenceStatus['power'];
  readonly detail: string;
}

/** A driver with the functions that only operators use: a node is never powered on automatically. */
export interface PowerSwitch extends FenceDriver {
  /** Null if the device can't power on. Throws FailedError when the device does not accept the command. */
  readonly on: ((signal?: AbortSignal) => Promise<void>) | null;
}
