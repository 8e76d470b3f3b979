/**
 * PUT and POST of a VM's config. Both run the same checks and make the same change: PUT synchronously, POST as a task.
 */

import type { Waiter } from '../../guests/config-locks.ts';
import { changedConfig } from '../../guests/config.ts';
import { demandTags } from '../../guests/tags.ts';
import { storedVmNet } from '../../guests/vm/create-vm.ts';
import { demandKey } from '../../guests/vm/vm-privileges.ts';
import { ApiError } from '../http.ts';
import type { Call } from '../route.ts';
import {
  asApiResult,
  changesOf,
  demandChangedBridges,
  demandDigest,
  demandOf,
  refuseSkiplock,
} from './config-changes.ts';

/** The keys that a running VM applies immediately. All others are pending until its next start. */
const AT_ONCE =
  /^(?:name|tags|onboot|protection|startup|template|lock|hookscript|net\d+|(?:ide|sata|scsi|virtio)\d+)$/;

/** Checks the caller's permissions. The returned work changes the config once its lock is free. */
export function changeVm(call: Call): (waiter: Waiter) => Promise<void> {
  const { world, caller, node, params } = call;
  const { core, guests, locks, tasks } = world;
  const vmid = params.vmid();
  refuseSkiplock(call);
  const { keys, description } = changesOf(params);
  const { values } = guests.config(node, vmid, 'qemu').config;
  const demand = demandOf(call, vmid);
  for (const [key, value] of keys) demandKey(caller, demand, { key, value: value ?? values.get(key) ?? '' });
  if (description !== undefined) demand('VM.Config.Options');
  demandChangedBridges(call, values, keys);
  if (keys.has('tags')) demandTags(world, caller, values.get('tags'), keys.get('tags') ?? '');
  for (const [key, value] of keys)
    if (value !== null && /^net\d+$/.test(key))
      keys.set(
        key,
        storedVmNet(value, () => core.newMac()),
      );
  return (waiter) =>
    asApiResult(
      locks.under(waiter, node, vmid, async () => {
        const { text, config } = guests.config(node, vmid, 'qemu');
        demandDigest(params, text);
        const lock = config.values.get('lock');
        if (lock !== undefined) throw new ApiError(500, `VM is locked (${lock})`);
        const waits = (key: string): boolean => guests.copy(node, vmid) !== undefined && !AT_ONCE.test(key);
        const now = new Map([...keys].filter(([key]) => !waits(key)));
        const later = new Map([...(config.pending ?? []), ...[...keys].filter(([key]) => waits(key))]);
        const changed = { ...changedConfig(config, now, description), pending: later };
        await guests.write(node, vmid, changed, tasks.newPid(node), 'qemu');
        guests.reconfigured(node, vmid);
      }),
    );
}
