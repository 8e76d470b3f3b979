/**
 * A shutdown as the guest's OS performs it. Proxmox VE only asks for it and waits, so it goes on after its task has given
 * up (the sources of qemu-server and pve-container).
 */

import { guestsOf } from '../spec.ts';
import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import type { LabCopy } from './copy.ts';

/** Measured on a real cluster. A longer shutdown has ended the guest's services by then. */
const USUAL_MS = 3_000;
/** How often a task checks whether the guest is off. */
const CHECK_MS = 1_000;

export interface ShutdownHabit {
  /** Infinity: the guest ignores the request. */
  readonly takesMs: number;
  /** Its services respond until it is off. */
  readonly keepsServing?: boolean;
}

export class Shutdowns {
  readonly #world: World;
  /** By hostname, so that they apply to every copy. */
  readonly habits = new Map<string, ShutdownHabit>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Asks a guest to shut down, and waits for at most `patienceMs`. Returns whether its OS has finished. */
  async request(worker: Worker, copy: LabCopy, patienceMs: number): Promise<boolean> {
    const { core, guests } = this.#world;
    const { takesMs, keepsServing = false } = this.habitOf(copy);
    const isSlow = takesMs > USUAL_MS && takesMs < Infinity;
    if (isSlow && copy.shutdown === undefined) this.#begin(copy, takesMs, keepsServing);
    const leftMs = takesMs - (copy.shutdown === undefined ? 0 : core.since(copy.shutdown.since));
    for (let waitMs = Math.min(leftMs, patienceMs); waitMs > 0;) {
      const stepMs = isSlow ? Math.min(waitMs, CHECK_MS) : waitMs;
      await worker.sleep(stepMs);
      if (guests.copy(copy.node, copy.vmid) === undefined) return true;
      waitMs -= stepMs;
    }
    return leftMs <= patienceMs;
  }

  hasEndedServices({ shutdown }: LabCopy): boolean {
    return shutdown?.keepsServing === false && this.#world.core.since(shutdown.since) >= USUAL_MS;
  }

  habitOf({ hostname }: LabCopy): ShutdownHabit {
    const seconds = guestsOf(this.#world.spec).find((guest) => guest.hostname === hostname)?.shutdownSeconds;
    return this.habits.get(hostname) ?? { takesMs: seconds === undefined ? USUAL_MS : seconds * 1000 };
  }

  #begin(copy: LabCopy, takesMs: number, keepsServing: boolean): void {
    const { core, guests } = this.#world;
    const { node, vmid } = copy;
    const shutdown = { since: core.now(), keepsServing };
    guests.put({ ...copy, shutdown });
    core.after(USUAL_MS, () => core.changed());
    // A task that still waits reports the end first.
    core.after(takesMs + 1, () => {
      if (guests.copy(node, vmid)?.shutdown === shutdown) guests.ended(node, vmid, 'is down at last');
    });
  }
}
