/** Privileges for a guest that is created in a pool. */

import type { Caller } from '../api/access/auth.ts';
import { ApiError } from '../api/http.ts';
import type { Params } from '../api/params.ts';
import type { World } from '../world.ts';

/** The pool for the new guest, whose privileges count like those for the guest itself. */
export function poolPrivilegesFor(
  world: World,
  caller: Caller,
  vmid: number,
  params: Params,
): {
  readonly pool: string | undefined;
  readonly inPool: (privilege: string) => boolean;
  readonly demand: (privilege: string) => void;
} {
  const pool = params.text('pool');
  if (pool !== undefined && !world.attached.hasPool(pool))
    throw new ApiError(403, `Permission check failed (pool '${pool}' does not exist)`);
  const inPool = (privilege: string): boolean => pool !== undefined && caller.may(`/pool/${pool}`, privilege);
  const demand = (privilege: string): void => {
    if (!inPool(privilege)) caller.demand(`/vms/${vmid}`, privilege);
  };
  return { pool, inPool, demand };
}
