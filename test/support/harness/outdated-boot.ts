/**
 * The risk of an owner who declines the boot hold: a node that missed a failover boots first and starts the original. ProxWarden
 * can't prevent that, so the invariant checks accept it until ProxWarden has had two undisturbed polls.
 */

import type { Violation } from '../../../lib/lab/types.ts';
import type { Labs } from './labs.ts';
import type { Network } from './prober.ts';

const POLLS = 2;

export class OutdatedBoots {
  /** When each undisturbed poll began. */
  readonly #polls: number[] = [];

  /** Notes a poll that has run to its end. It counts if it could reach all online nodes with quorum, without API faults. */
  polled(begunAt: number, labs: Labs, { runnerCut }: Network): void {
    const powered = labs.nodes().filter(({ power }) => power === 'on');
    const reachable = powered.every(
      ({ api, hung, quorate, network }) => api && !hung && quorate && network === 'up',
    );
    const faultless = labs.garble === null && labs.traps.every(({ times }) => times === 0);
    if (reachable && faultless && !runnerCut) this.#polls.push(begunAt);
  }

  accepts({ outdatedBoot, at, until }: Violation): boolean {
    return outdatedBoot && (until !== null || this.#polls.filter((begunAt) => begunAt > at).length < POLLS);
  }
}
