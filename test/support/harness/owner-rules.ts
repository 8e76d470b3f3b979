/** Invariant 14, as far as single calls can show it, and what the owner has done in Proxmox VE that bears on the others. */

import type { Violation } from '../../../lib/lab/types.ts';
import type { Labs } from './labs.ts';

/** ProxWarden acts on reads that are some seconds old, so it cannot know of anything more recent. */
const UNSEEN_MS = 30_000;

export class OwnerRules {
  /** The vmids of the owner's own guests: new ones, clones and test restores. */
  readonly foreign = new Set<number>();
  /** Those of them that no read can tell from a copy: backups restored on the vmid of a deleted copy. */
  readonly lookalikes = new Set<number>();
  /**
   * Clones of a deleted copy on its vmid, with the state that knows that copy. Any other state knows no identifiers,
   * and may correct the lineage in the clone's notes.
   */
  readonly clonesInPlace = new Map<number, string>();
  /** Those that get in a protected guest's way until the owner deletes them. */
  readonly temporary = new Set<number>();
  /** The vmids that the owner has deleted, and with them their permissions. */
  readonly deleted = new Set<number>();
  /** The guests whose only copy the owner has overwritten with a restore that failed. */
  readonly wiped = new Set<string>();
  /** By vmid: when the owner last started that copy, or set its onboot. */
  readonly #enabledAt = new Map<number, number>();
  readonly #labs: Labs;

  constructor(labs: Labs) {
    this.#labs = labs;
  }

  enabled(vmid: number, at: number): void {
    this.#enabledAt.set(vmid, at);
  }

  /** Whether two copies ran because of the owner, and not because ProxWarden started one beside the owner's. */
  excuses({ at, text }: Violation): boolean {
    const times = [...this.#enabledAt].flatMap(([vmid, since]) =>
      text.includes(` ${vmid} on `) ? [since] : [],
    );
    const starts = this.#labs.all
      .flatMap(({ events }) => events)
      .filter((e) => e.at === at && / started /.test(e.text));
    const isOurs = starts.some((event) => event.text.includes('proxwarden'));
    return times.some((since) => !isOurs || Math.abs(at - since) < UNSEEN_MS);
  }

  /** How a writing call of ProxWarden breaks the invariant; null: it does not. `kinds`: the caller's running operations. */
  breach(
    call: string,
    form: URLSearchParams,
    { now, kinds, state }: { now: number; state: string; kinds: () => readonly string[] },
  ): string | null {
    const [, path] = /\/(?:lxc|qemu)\/(\d+)/.exec(call) ?? [];
    const isCreation = /\/(lxc|qemu)$/.test(call) && form.get('force') !== '1';
    const vmid = Number(path ?? (isCreation ? null : form.get('vmid')) ?? form.get('sid')?.split(':')[1]);
    // A guest that could not be read on a failed node was blocked as a possible copy, and that must be undone.
    const wasBlocked = (): boolean =>
      this.#labs.all.some(({ events }) =>
        events.some(({ text }) => text.endsWith(`/${vmid}.conf gets onboot: 0`)),
      );
    if (form.get('onboot') === '1' && wasBlocked()) return null;
    if (call.endsWith('/cluster/ha/resources') && this.deleted.has(vmid) && this.#isUnreadable(vmid))
      return null;
    const isNote =
      call.endsWith('/config') && [...form.keys()].every((key) => /^(description|digest)$/.test(key));
    if (isNote && (this.clonesInPlace.get(vmid) ?? state) !== state) return null;
    // The owner has confirmed that a rehearsal shuts down every guest of the node, and starts it again.
    if (this.foreign.has(vmid) && !this.lookalikes.has(vmid))
      return /\/status\/(shutdown|start)$/.test(call) && kinds().includes('rehearsal')
        ? null
        : `${call} acts on guest ${vmid}, which ProxWarden does not protect`;
    if (!/\/status\/(stop|shutdown)$/.test(call) || kinds().some((kind) => kind !== 'reconcile')) return null;
    const running = this.#labs.running();
    const copy = running.find((one) => one.vmid === vmid && call.includes(`/nodes/${one.node}/`));
    if (copy === undefined) return null;
    const isSameGuest = ({ hostname, mac }: typeof copy): boolean =>
      hostname === copy.hostname || (this.lookalikes.has(vmid) && mac === copy.mac);
    if (running.some((other) => other !== copy && isSameGuest(other))) return null;
    const { events } = this.#labs.of(copy.node);
    const start = events.findLast(
      ({ text }) =>
        text.startsWith(`${copy.node}: `) && text.includes(` ${vmid} (`) && / started /.test(text),
    );
    // The other copy may have failed with its node since the poll.
    const hasJustFailed = events.some(({ at, text }) => now - at < UNSEEN_MS && text.endsWith('power lost'));
    return start?.text.endsWith('started by hand') === true && !hasJustFailed
      ? `${call} stops the only running copy, which an operator started`
      : null;
  }

  #isUnreadable(vmid: number): boolean {
    const at = this.#labs.containers().find((guest) => guest.vmid === vmid)?.node;
    return this.#labs.nodes().some(({ name, api, network }) => name === at && (!api || network !== 'up'));
  }
}
