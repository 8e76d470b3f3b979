/** Finds the failing guests of an online node that a command for the whole node must not move. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Situation } from '../../model/situation.ts';
import { emptyGuestState } from '../../model/state/empty-state.ts';
import type { Assessment } from '../decision-input.ts';
import { busyGraceLeftMs } from '../health/activity.ts';
import { hasJustStarted } from '../health/grace.ts';
import { startGraceLeftMs } from '../health/start-times.ts';
import { snapshotGate } from '../health/update-snapshot.ts';
import { bootGate } from '../nodes/booting.ts';

/** Null: the guest is not paused, booting, updating or held for a snapshot. */
export function whyLeftAlone(assessment: Assessment, situation: Situation): string | null {
  const { guest, copies } = assessment;
  const { observation, state, now } = situation;
  const record = state.containers[guest.name] ?? emptyGuestState();
  const input = { ...situation, ...assessment, record };
  const detail = copies.current === null ? undefined : detailOfCopy(observation, copies.current);
  if (detail?.isPaused === true) return 'it is paused or asleep';
  const isRunning = detail?.status === 'running' && detail.standstill === undefined;
  const isBooting =
    detail?.starting !== undefined ||
    hasJustStarted(observation, copies.current) ||
    bootGate(input) !== null ||
    (isRunning && startGraceLeftMs(guest, record, now) > 0);
  if (isBooting) return 'it may still be booting';
  if (isRunning && busyGraceLeftMs(guest, record, now) > 0) return 'it may be installing an update';
  return snapshotGate(input)?.evidence ?? null;
}
