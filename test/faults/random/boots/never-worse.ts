/** Invariant 16 after a power cut, in every layout. */

import { commandsOf, stepsOf } from '../../../compare/steps.ts';
import type { House } from './house.ts';
import type { Machines } from './machines.ts';

/**
 * The guests that Proxmox VE alone would have started, and that neither run, nor were replaced, nor are named with a
 * command in an alert that has arrived since `since`.
 */
export function leftInSilence(house: House, machines: Machines, since: number): string[] {
  const alerts = house.home.inbox.filter(
    ({ at, sent }) => at >= since && commandsOf(sent, stepsOf(sent, 'alert')).length > 0,
  );
  const isNamed = (name: string): boolean =>
    alerts.some(({ title, text }) => new RegExp(`\\b${name}\\b`).test(`${title} ${text}`));
  return waitingGuests(house, machines).filter((name) => !isNamed(name));
}

/** The same, whatever the alerts say. */
export function waitingGuests(house: House, machines: Machines): string[] {
  return house.guests.flatMap(({ name, node }) =>
    machines.isQuorate(node) && !house.replaced.has(name) && house.where(name)[0] === '' ? [name] : [],
  );
}
