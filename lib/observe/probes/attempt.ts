/** The input and output of a single probe attempt. probe.ts runs attempts; the other files here make one each. */
import type { Clock } from '../../util/clock.ts';
import type { GuestProbe } from '../../model/inventory/probe.ts';
import type { Runtime } from '../../model/runtime.ts';
import type { lookUpAddresses } from './lookup.ts';

export interface ProbeDeps {
  readonly clock: Clock;
  readonly exec: Runtime['exec'];
  /** The search path for `ping`, `fping` and the programs of exec probes. They inherit no other variable. */
  readonly path: string;
  /** Resolves when that guest's agent answers. Undefined: no cluster is known here. */
  readonly pingAgent?: ((spec: GuestProbe, signal: AbortSignal) => Promise<void>) | undefined;
  /** The guest's state, as its node says: `running`, `stopped`, `paused`. Undefined: no cluster is known here. */
  readonly stateOf?: ((spec: GuestProbe, signal: AbortSignal) => Promise<string>) | undefined;
}

export interface Attempt {
  readonly deps: ProbeDeps;
  /** Aborts at the attempt's deadline. Nothing of the attempt may be left running after that. */
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  /** Call this at the first sign of life from the probed address, even if the attempt fails later. */
  readonly markAlive: () => void;
  /** Called with a sentence while the attempt waits for something on this side. If it ends then, it has asked nobody. */
  readonly setWaitReason: (why: string | undefined) => void;
  /** Looks a name up, and reports meanwhile that it waits. */
  readonly lookUp: typeof lookUpAddresses;
}

export interface AttemptOutcome {
  readonly ok: boolean;
  /** The attempt failed, but says nothing about the service. */
  readonly unknown?: boolean | undefined;
  /** As in ProbeResult. */
  readonly said?: 'other' | 'failure' | undefined;
  /** As in ProbeResult. */
  readonly onBattery?: boolean | undefined;
  /** The HTTP status for which the check failed. */
  readonly httpStatus?: number | undefined;
  /** Undefined: `answered in N ms`. */
  readonly reason?: string | undefined;
  /** Set when the probe measures better than the stop watch around it. */
  readonly latencyMs?: number | undefined;
}

/** A failed attempt with a finished sentence. */
export class ProbeError extends Error {
  /** Whether something lives at that address. */
  readonly alive: boolean;
  /** The service could not be asked, for reasons on this side: no name server, no network, no program. */
  readonly unknown: boolean;
  /** As in ProbeResult. */
  readonly said: 'other' | 'failure' | undefined;
  constructor(reason: string, alive: boolean, unknown = false, said?: 'other' | 'failure') {
    super(reason);
    this.name = 'ProbeError';
    this.said = said;
    this.alive = alive;
    this.unknown = unknown;
  }
}
