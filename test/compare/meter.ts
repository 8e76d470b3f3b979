/** Measures what the guest's users get, from the lab's own truth. */

import type { Disk, Write } from '../../lib/lab/storage/storage.ts';
import { MINUTE_MS } from '../../lib/util/units.ts';
import type { TimedHome } from './home.ts';

export class Meter {
  downMinutes = 0;
  /** The time without a running copy after a stop, as opposed to a crash or a power loss. */
  stoppedMinutes = 0;
  /** Where the guest runs, or ran last. */
  place = { node: 'pve1', vmid: 101 };
  /** By `node/vmid`: when each copy last ran, whether or not it served. */
  readonly ranUntil = new Map<string, number>();
  readonly #timed: TimedHome;
  /** The minutes of service that each write stands for. */
  readonly #writes = new Map<Write, number>();
  #last: { at: number; isUp: boolean; isRunning: boolean; isStopped: boolean };

  constructor(timed: TimedHome) {
    this.#timed = timed;
    this.#last = { at: timed.now, isUp: true, isRunning: true, isStopped: false };
    for (const lab of timed.stage.labs.all) lab.onChange(() => this.read());
  }

  get #disk(): Disk | undefined {
    const { vmid, node } = this.place;
    const { disks } = this.#timed.stage.labs.of(node).storages;
    return disks.find((disk) => disk.vmid === vmid && disk.node === node);
  }

  /** Adds the time since the last reading, during which a serving guest has written to its disk. */
  read(): void {
    const timed = this.#timed;
    const { now, isUp, home } = timed;
    const last = this.#last;
    const minutes = (now - last.at) / MINUTE_MS;
    if (!last.isUp) this.downMinutes += minutes;
    if (last.isStopped) this.stoppedMinutes += minutes;
    if (last.isRunning) this.ranUntil.set(`${this.place.node}/${this.place.vmid}`, now);
    if (last.isUp && minutes > 0) this.#write(minutes);
    const copy = timed.running;
    if (copy !== undefined) this.place = { node: copy.node, vmid: copy.vmid };
    const isRunning = copy !== undefined;
    const isStopped = !isRunning && (last.isStopped || last.isRunning) && home.isOn(this.place.node);
    this.#last = { at: now, isUp, isRunning, isStopped };
  }

  /** Crashes the guest, which does not count as a stop. */
  crash(): void {
    if (!this.#last.isRunning) return;
    this.#timed.stage.labs.of(this.place.node).crash(this.place.vmid);
    this.read();
    this.#last.isStopped = false;
  }

  #write(minutes: number): void {
    const disk = this.#disk;
    if (disk === undefined) return;
    disk.written = {
      at: this.#timed.now,
      vmid: disk.vmid,
      hostname: 'web',
      key: 'rootfs',
      isBackedUp: true,
      isIsolated: false,
      before: disk.written,
    };
    this.#writes.set(disk.written, minutes);
  }

  /** The minutes of service whose writes the last running copy lacks. */
  get lostMinutes(): number {
    const lost = new Map(this.#writes);
    for (let write = this.#disk?.written; write !== undefined; write = write.before) lost.delete(write);
    return [...lost.values()].reduce((sum, minutes) => sum + minutes, 0);
  }
}
