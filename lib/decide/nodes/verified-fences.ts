/** Remembers which fences have been seen to take down their very own node. Pure. */
import { createHash } from 'node:crypto';
import { fenceDeviceIds, switchesPower } from '../../model/inventory/fence.ts';
import type { FenceConfig } from '../../model/inventory/fence.ts';
import type { State } from '../../model/state/state.ts';
import { isSuspicionKey } from './wrong-plug.ts';

/** A fingerprint of the switched device. Another plug, or another socket of a strip, has another one. */
export function fenceFingerprint(fence: FenceConfig): string {
  return createHash('sha256')
    .update(JSON.stringify(fenceDeviceIds(fence)))
    .digest('hex');
}

/** Notes that a fence took down its own node. Whatever else goes down then, this plug is no other node's. */
export function recordFenceVerified(
  { takesDown, fenced }: Pick<State, 'takesDown' | 'fenced'>,
  place: string,
  fence: FenceConfig,
  now: number,
): void {
  const known = Object.entries(takesDown[place] ?? {}).filter(([print]) => !isSuspicionKey(print));
  takesDown[place] = Object.fromEntries([...known, [fenceFingerprint(fence), now]]);
  const order = fenced[place];
  if (order !== undefined) order.othersOnline = [];
}

/** The fences of `place` (`cluster/node`) that have not yet been seen to take it down. */
export function unverifiedFences(
  { takesDown }: Pick<State, 'takesDown'>,
  place: string,
  fences: readonly FenceConfig[],
): FenceConfig[] {
  const known = takesDown[place] ?? {};
  return fences.filter(switchesPower).filter((fence) => !Object.hasOwn(known, fenceFingerprint(fence)));
}
