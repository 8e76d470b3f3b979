/** Records as armed the faults of a lab's storages, which tests set directly. */

import type { Lab } from '../../../lib/lab/lab.ts';
import { around } from '../../../scripts/dev/preload/around.ts';
import { arm } from './armed.ts';

export function recordStorageFaults({ storages }: Lab): void {
  /** By what was armed: how to record that it has fired. */
  const waiting = new Map<string, (() => void)[]>();
  const wait = (what: string): void => void waiting.set(what, [...(waiting.get(what) ?? []), arm(what)]);
  const fire = (what: string): void => {
    for (const each of waiting.get(what)?.splice(0) ?? []) each();
  };

  for (const [setter, reader, what] of [
    ['misread', 'misreads', 'archives are misread'],
    ['killTar', 'losesTar', 'tar is killed'],
  ] as const) {
    around(storages, setter, (call, [node, isOn]) => {
      if (isOn !== false) wait(`${what} on ${String(node)}`);
      return call();
    });
    around(storages, reader, (call, [node]) => {
      const isMet = call();
      if (isMet === true) fire(`${what} on ${String(node)}`);
      return isMet;
    });
  }

  around(storages.hung.delays, 'set', (call, [, delays]) => {
    if (Object.values(delays ?? {}).some((ms) => Number(ms) > 0)) wait('a share is slow');
    return call();
  });
  around(storages.hung, 'occupyWorker', (call, [, ms]) => {
    if (ms !== undefined) fire('a share is slow');
    return call();
  });

  around(storages.backupFaults, 'set', (call, [vmid, faults]) => {
    if (typeof faults === 'object' && faults !== null)
      for (const moment of Object.keys(faults)) {
        const fired = arm(`a backup of ${String(vmid)} is disturbed while ${moment}`);
        around(faults, moment, (disturb) => {
          fired();
          return disturb();
        });
      }
    return call();
  });

  let link = storages.copyLink;
  Object.defineProperty(storages, 'copyLink', {
    get() {
      fire(`copying ${link}`);
      return link;
    },
    set(how: typeof link) {
      link = how;
      if (how !== 'well') wait(`copying ${how}`);
    },
  });
}
