/** The changes to a guest's config that a call asks for, for guests of both kinds. */

import { digestOf } from '../../guests/config.ts';
import { demandBridges, normalised } from '../../guests/container/create.ts';
import { TaskFailure } from '../../tasks.ts';
import { ApiError, parameterError } from '../http.ts';
import { splitList, type Params } from '../params.ts';
import type { Call } from '../route.ts';

const NOT_CONFIG = new Set(
  'node vmid digest delete description revert skiplock force background_delay import-working-storage'.split(
    ' ',
  ),
);

export interface Changes {
  /** null: the key is removed. */
  readonly keys: Map<string, string | null>;
  readonly description: string | undefined;
}

/** Returns the changes of a call. Throws if there are none. */
export function changesOf(params: Params): Changes {
  const keys = new Map<string, string | null>();
  for (const key of splitList(params.text('delete') ?? '')) keys.set(key, null);
  const given = new Map(params.entries().filter(([key]) => !NOT_CONFIG.has(key)));
  for (const [key, value] of normalised(given)) keys.set(key, value);
  const description = keys.has('description') ? '' : params.text('description');
  if (keys.size === 0 && description === undefined) throw new ApiError(500, 'no options specified');
  return { keys, description };
}

/** Throws if the caller's digest belongs to an outdated config. */
export function demandDigest(params: Params, text: string): void {
  const digest = params.text('digest');
  if (digest !== undefined && digest !== digestOf(text))
    throw new ApiError(500, 'detected modified configuration - file changed by other user? Try again.');
}

/**
 * Returns a check that requires a privilege on a guest. A privilege on the guest's pool is enough (Proxmox's source).
 */
export function demandOf({ world, caller }: Call, vmid: number): (privilege: string) => void {
  const pool = world.attached.pools.get(vmid);
  return (privilege) => {
    if (pool === undefined || !caller.may(`/pool/${pool}`, privilege))
      caller.demand(`/vms/${vmid}`, privilege);
  };
}

/** Runs a task's work inside an API call, converting a TaskFailure to an ApiError with the same message. */
export async function asApiResult<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw error instanceof TaskFailure ? new ApiError(500, error.message) : error;
  }
}

/** Requires SDN.Use for both the old and the new bridge of every changed network interface (Proxmox's source). */
export function demandChangedBridges(
  { world, caller }: Call,
  values: ReadonlyMap<string, string>,
  keys: ReadonlyMap<string, string | null>,
): void {
  demandBridges(world, caller, new Map([...values].filter(([key]) => keys.has(key))));
  demandBridges(
    world,
    caller,
    new Map([...keys].flatMap(([key, value]) => (value === null ? [] : [[key, value] as const]))),
  );
}

export function refuseSkiplock({ caller, params }: Call): void {
  if (params.flag('skiplock') && caller.id !== 'root@pam')
    throw parameterError({ skiplock: 'Only root may use this option.' });
}
