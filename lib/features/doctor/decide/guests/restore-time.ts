/** Compares the expected duration of each guest's restore with the time limit that the inventory sets. Pure. */

import { createEstimator, formatRoughDuration } from '../../../../decide/times/estimates.ts';
import { formatDuration, HOUR_MS } from '../../../../util/units.ts';
import { finding, protectedGuests, type DoctorContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';

/** From this share of the limit on, other restores or a busy network can exceed it. */
const TIGHT_SHARE = 0.75;

export function checkRestoreTimes(context: DoctorContext): DoctorFinding[] {
  const times = createEstimator(context.facts.journals ?? []);
  return protectedGuests(context).flatMap(({ guest, at, choice }): DoctorFinding[] => {
    const backup = choice?.chosen ?? choice?.tooOld;
    if (at === null || backup == null) return [];
    const { name, cluster, nodes, failover } = guest;
    const { node } = nodes.find((target) => target.node !== at.node) ?? at;
    const { storage, size: bytes } = backup;
    const ms = times.task({ container: name, type: at.type, verb: 'restore', node, storage, bytes }) ?? 0;
    const limitMs = failover.restoreTimeoutMs;
    if (limitMs === undefined || ms < TIGHT_SHARE * limitMs) return [];
    const found = finding(
      'restore-slow',
      { cluster, kind: 'container', name },
      `a restore is estimated to take ${formatRoughDuration(ms)}, and failover.restoreTimeout stops it after ${formatDuration(limitMs)}`,
      `set failover.restoreTimeout to ${Math.ceil((2 * ms) / HOUR_MS)}h in the inventory`,
    );
    return [ms > limitMs ? found : { ...found, level: 'warn' }];
  });
}
