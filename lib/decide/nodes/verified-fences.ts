/** Tracks which fences have been verified to power off their own node. Pure. */

import { createHash } from 'node:crypto';
import { fenceDeviceIds, switchesPower } from '../../model/inventory/fence.ts';
import type { FenceConfig } from '../../model/inventory/fence.ts';
import type { State } from '../../model/state/state.ts';

/** A fingerprint of the switched device. It differs for each plug, and for each socket of a power strip. */
export function fenceFingerprint(fence: FenceConfig): string {
  return createHash('sha256')
    .update(JSON.stringify(fenceDeviceIds(fence)))
    .digest('hex');
}

/** Records that a fence powered off its own node. If other nodes go down at that time, this plug is not the cause. */
export function recordFenceVerified(
  { takesDown, suspectFences, fenced }: Pick<State, 'takesDown' | 'suspectFences' | 'fenced'>,
  place: string,
  fence: FenceConfig,
  now: number,
): void {
  takesDown[place] = { ...takesDown[place], [fenceFingerprint(fence)]: now };
  delete suspectFences[place];
  const order = fenced[place];
  if (order !== undefined) order.othersOnline = [];
}

/** The fences of `place` (`cluster/node`) that have not yet been verified to power it off. */
export function unverifiedFences(
  { takesDown }: Pick<State, 'takesDown'>,
  place: string,
  fences: readonly FenceConfig[],
): FenceConfig[] {
  const known = takesDown[place] ?? {};
  return fences.filter(switchesPower).filter((fence) => !Object.hasOwn(known, fenceFingerprint(fence)));
}
