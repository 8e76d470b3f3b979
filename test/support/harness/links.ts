/**
 * The network as a ProxWarden instance on a stand-alone node sees it. A fault affects one direction and one kind of
 * traffic, as a firewall rule or a wrong VLAN does. A node always reaches itself and its own guests.
 */

import type { LabControl } from '../../../lib/lab/types.ts';

/** What a node can lose of another node. `api` includes SSH. */
export const OF_NODE = ['api', 'ping', 'guests', 'storage'] as const;
/** What a node can lose of the rest of the network. `alerts`: the ntfy and mail servers. */
export const OUTSIDE = ['canaries', 'plugs', 'alerts'] as const;

export type Destination =
  | { readonly what: (typeof OF_NODE)[number]; readonly node: string }
  | { readonly what: (typeof OUTSIDE)[number]; readonly node?: undefined };

export class Links {
  readonly #lost = new Map<string, { readonly from: string; readonly to: Destination }>();

  get lost(): { readonly from: string; readonly to: Destination }[] {
    return [...this.#lost.values()];
  }

  set(from: string, to: Destination, isLost: boolean): void {
    if (isLost) this.#lost.set(keyOf(from, to), { from, to });
    else this.#lost.delete(keyOf(from, to));
  }

  /** Whether the packets of the node `from` get there and back. */
  passes(from: string, to: Destination, labs: readonly LabControl[]): boolean {
    if (from === to.node) return true;
    const isCut = labs.some((lab) =>
      lab.nodeStatus().some(({ name, network }) => network === 'cut' && (name === from || name === to.node)),
    );
    return !isCut && !this.#lost.has(keyOf(from, to));
  }
}

function keyOf(from: string, { what, node }: Destination): string {
  return [from, what, node].join(' ');
}
