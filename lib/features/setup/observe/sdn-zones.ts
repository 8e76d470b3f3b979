/** Finds the SDN zones in which the token needs SDN.Use. Only root sees the vnets before that is granted. */

import pLimit from 'p-limit';
import type { PveReads } from '../../../pve/api.ts';
import { PveError, rethrowUnlessRequestFailed } from '../../../util/errors.ts';

const MAX_PARALLEL_REQUESTS = 8;
const NOT_IMPLEMENTED = 501;

/** The zones of the vnets that guests use. Throws PveError. */
export async function zonesInUse(root: PveReads, signal: AbortSignal): Promise<string[]> {
  const vnets = await root.survey.vnets({ signal }).catch((error: unknown) => {
    // SDN is an optional package in Proxmox VE 8.
    if (error instanceof PveError && error.status === NOT_IMPLEMENTED) return new Map<string, string>();
    throw error;
  });
  if (vnets.size === 0) return [];
  const { guests } = await root.resources({ signal });
  const bridges = await pLimit(MAX_PARALLEL_REQUESTS).map(guests, async (guest) => {
    try {
      return (await root.survey.config(guest.node, guest, { signal })).facts.bridges;
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      // A guest of a failed node may use any vnet, and it is the one that needs a restore.
      return [...vnets.keys()];
    }
  });
  return [...new Set(bridges.flat().flatMap((bridge) => vnets.get(bridge) ?? []))].toSorted();
}
