/** The gates before an automatic action, in order. Those of the move follow in failover/failover.ts. Pure. */

import type { Gate } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { inventoryGate, maintenanceGate, pauseGate, type SuspensionInput } from '../brakes/suspensions.ts';
import type { GuestCase } from '../decision-input.ts';
import { fail, pass } from '../gate.ts';
import { automaticGates } from './automatic.ts';
import { impliedDependencyGate, dependencyGate } from './dependencies.ts';
import { hiddenClusterGates, safetyGates } from './safety.ts';

/** The gates for a pause, a maintenance and an invalid inventory. */
export function suspensionGates(guestCase: GuestCase): {
  pause: Gate | null;
  maintenance: Gate | null;
  inventory: Gate | null;
} {
  if (guestCase.ignoresSuspensions === true) return { pause: null, maintenance: null, inventory: null };
  const { guest, copies, inventory } = guestCase;
  const at: SuspensionInput = { ...guestCase, container: guest.name, current: copies.current };
  return {
    pause: pauseGate(at),
    maintenance: maintenanceGate(at),
    inventory: inventoryGate(inventory, guest.name),
  };
}

/**
 * Passes only with `mode: protect`. With `mode: observe` ProxWarden never acts, even on request: such an entry need not
 * name a restore target.
 */
export function modeGate({ name, mode }: ProtectedGuest): Gate {
  return mode === 'protect'
    ? pass('mode', 'the inventory sets mode: protect')
    : fail(
        'mode',
        `the inventory sets mode: ${mode}, which allows no action`,
        `set mode: protect for ${name}`,
      );
}

/** All gates for automatic actions. */
export function allAutomaticGates(guestCase: GuestCase): Gate[] {
  const { pause, maintenance, inventory } = suspensionGates(guestCase);
  return [
    ...[pause, maintenance, inventory, dependencyGate(guestCase), impliedDependencyGate(guestCase)].filter(
      (gate) => gate !== null,
    ),
    ...automaticGates(guestCase),
    ...safetyGates(guestCase),
    ...hiddenClusterGates(guestCase),
  ];
}
