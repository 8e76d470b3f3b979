/** The datacenter options `next-id` and `token-policy` of Proxmox VE 9.3 (Proxmox's source; unmeasured). */

import { guestsOf } from '../spec.ts';
import type { World } from '../world.ts';
import { ApiError } from './http.ts';

/** Throws unless a new guest may have this vmid. */
export function demandAllowedVmid({ spec, tasks }: World, vmid: number): void {
  const { enforce, unique, lower = 100, upper = 1_000_000 } = spec.policies?.['next-id'] ?? {};
  if (enforce !== 1) return;
  const refusal = (why: string): ApiError => new ApiError(500, `guest ID ${vmid} ${why}`);
  if (vmid < lower) throw refusal(`is below the lower boundary ${lower} of the next-id range`);
  if (vmid >= upper) throw refusal(`is not below the upper boundary ${upper} of the next-id range`);
  const wasUsed =
    guestsOf(spec).some((guest) => guest.vmid === vmid) || tasks.list().some(({ id }) => id === String(vmid));
  if (unique === 1 && wasUsed) throw refusal('was used before');
}

/** Throws unless a new token may have these settings. */
export function demandAllowedToken({ spec, core }: World, expire: number, isSeparated: boolean): void {
  const policy = spec.policies?.['token-policy'] ?? {};
  const lifetime = policy['max-lifetime'];
  if (expire === 0 && (policy['require-expiry'] === 1 || lifetime !== undefined))
    throw new ApiError(500, 'the datacenter token policy requires an expiration date');
  if (lifetime !== undefined && expire > core.seconds() + lifetime)
    throw new ApiError(
      500,
      `the expiration date exceeds the maximum token lifetime of ${lifetime} seconds set by the datacenter token policy`,
    );
  if (policy['require-privilege-separation'] === 1 && !isSeparated)
    throw new ApiError(500, 'the datacenter token policy requires privilege separation');
}
