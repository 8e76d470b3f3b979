/**
 * Confirms that a guest is gone. While Proxmox VE replaces a config that a process has open, the cluster's list omits
 * the guest, and its node reports that the config does not exist. A request that misses a known guest is therefore repeated.
 */

import type { GuestView } from '../model/cluster/guest-view.ts';
import type { Clock } from '../util/clock.ts';
import type { PveApi } from './api.ts';
import { isConfigMissing } from './http/failure.ts';

/** The pauses before each repetition. The gap lasts for one transaction of the cluster file system. */
const PAUSES_MS = [50, 150, 400] as const;

type Resources = Awaited<ReturnType<PveApi['resources']>>;

export class GuestPresence {
  readonly #clock: Clock;
  /** False: its absence has been confirmed, or its deletion requested. */
  readonly #exists = new Map<number, boolean>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Adds guests from earlier runs. What this client has seen itself is newer. */
  expect(vmids: readonly number[]): void {
    for (const vmid of vmids) if (!this.#exists.has(vmid)) this.#exists.set(vmid, true);
  }

  set(vmid: number, exists: boolean): void {
    this.#exists.set(vmid, exists);
  }

  /** The cluster's list, which lacks a known guest only if every repetition did. */
  async list(read: () => Promise<Resources>): Promise<Resources> {
    const expected = [...this.#exists].flatMap(([vmid, exists]) => (exists ? [vmid] : []));
    let found = await read();
    for (const ms of PAUSES_MS) {
      const listed = vmidsIn(found);
      if (expected.every((vmid) => listed.has(vmid))) break;
      await this.#clock.sleep(ms);
      found = merged(found, await read());
    }
    for (const vmid of expected) this.set(vmid, false);
    for (const vmid of vmidsIn(found)) this.set(vmid, true);
    return found;
  }

  /** Sends a request about one guest. A node that finds no config has changed nothing, so a write is repeated too. */
  async request<T>(vmid: number, send: () => Promise<T>): Promise<T> {
    for (const ms of PAUSES_MS) {
      try {
        return await send();
      } catch (error) {
        if (!isConfigMissing(error) || this.#exists.get(vmid) !== true) throw error;
      }
      await this.#clock.sleep(ms);
    }
    return send();
  }
}

function vmidsIn({ guests, sentinels }: Resources): Set<number> {
  return new Set([...guests, ...sentinels].map(({ vmid }) => vmid));
}

/** The later list may omit another guest. */
function merged(earlier: Resources, later: Resources): Resources {
  const listed = vmidsIn(later);
  const isOmitted = ({ vmid }: GuestView): boolean => !listed.has(vmid);
  return {
    ...later,
    guests: [...later.guests, ...earlier.guests.filter(isOmitted)],
    sentinels: [...later.sentinels, ...earlier.sentinels.filter(isOmitted)],
  };
}
