/** The common interface of all devices that cut a node's power. */
import type { FenceStatus } from '../model/cluster/observation.ts';

export interface FenceDriver {
  readonly name: string;
  /** Reads the power state. For a silent device it returns `unknown` with the reason, and never throws. */
  readonly status: (signal?: AbortSignal) => Promise<PowerRead>;
  /** Switches off. Idempotent. Throws FailedError when the device does not take the order; only `status` proves it. */
  readonly off: (signal?: AbortSignal) => Promise<void>;
}

export interface PowerRead {
  readonly power: FenceStatus['power'];
  readonly detail: string;
}

/** A driver with the functions that only people use: nothing automatic ever powers a node on (rule 5). */
export interface PowerSwitch extends FenceDriver {
  /** Null: the device can't. Throws FailedError when the device does not accept the order. */
  readonly on: ((signal?: AbortSignal) => Promise<void>) | null;
}
