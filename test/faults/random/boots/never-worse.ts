/** Invariant 16 after a power cut, in every layout. */

import { parseMark } from '../../../../lib/model/copies/witness-mark.ts';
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

/** The same, whatever the alerts say. A mark counts too: no survivor can know that the power failed just before that start. */
export function waitingGuests(house: House, machines: Machines): string[] {
  const { archives } = house.stage.lab.storages;
  return house.guests.flatMap(({ name, node, vmid }) => {
    const isMarked = archives.some((one) => one.vmid === vmid && parseMark(one.notes)?.kind === 'replaced');
    const isReplaced = house.replaced.has(name) || isMarked;
    return machines.isQuorate(node) && !isReplaced && house.where(name)[0] === '' ? [name] : [];
  });
}
