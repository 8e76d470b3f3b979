/**
 * The check for a guest that can't be checked in any other way: whether its node reports it as running, through the
 * cluster's API.
 */

import type { GuestProbe } from '../../model/inventory/probe.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { ProbeError, type Attempt, type AttemptOutcome } from './attempt.ts';

/** States in which QEMU exists, but the guest OS is not running. */
const HALTED_STATES: Readonly<Record<string, string>> = {
  paused: 'the guest is paused',
  prelaunch: 'QEMU is running but the VM has not booted (prelaunch, as during a backup)',
  'io-error': 'the VM is frozen by an I/O error (disk full or missing)',
};
/** Proxmox VE pauses the guest briefly, to save its memory or to migrate it. */
const TRANSIENT_STATE = /migrate$|^(?:save|restore)-vm$/;

/** Rejects with ProbeError. Only a state that the node itself reports counts against the guest. */
export async function runsAttempt(
  spec: GuestProbe,
  { deps, signal, markAlive, setWaitReason }: Attempt,
): Promise<AttemptOutcome> {
  if (deps.stateOf === undefined)
    throw new ProbeError('no cluster API is available for this check', false, true);
  setWaitReason('no node reported whether the guest is running');
  let state: string;
  try {
    state = await deps.stateOf(spec, signal);
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    throw new ProbeError(messageOf(error), false, true);
  }
  // A guest OS that has suspended itself is healthy.
  if (state !== 'running' && state !== 'suspended')
    throw new ProbeError(HALTED_STATES[state] ?? `the guest is ${state}`, false, TRANSIENT_STATE.test(state));
  markAlive();
  return { ok: true, reason: 'running' };
}
