/** What is news in an outage: a step that the owner has not been given yet. Pure. */

import { isStepPart, sentOf, STEP_PART, type Need } from '../../../model/state/need.ts';
import type { GuestState } from '../../../model/state/state.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { commandsIn } from '../facts/items.ts';
import type { Alert } from '../facts/notices.ts';

const TEXT_MAX = 200;
/** A node that boots, or a backup, causes a passing obstacle, which is usually over after this time. */
const SETTLE_MS = 3 * MINUTE_MS;

/**
 * The parts of an alert that its step adds, so that it is sent again as soon as it asks for something else. A step is
 * known by its commands, or else by its words; figures and the values of flags change with time. After an `ack`, the
 * owner has done what was asked, so every step is news. A recovery makes the alert forget its parts.
 */
export function partsOfStep(
  next: string | undefined,
  record: Pick<GuestState, 'ackedAt'> | undefined,
): string[] {
  if (next === undefined) return [];
  const commands = commandsIn(next).map(({ command }) => command.replaceAll(/(--[\w-]+) [^-\s]\S*/g, '$1'));
  const words = next.replaceAll(/[\d.]+( [A-Za-z]{1,3}\b)?/g, '').slice(0, TEXT_MAX);
  const round = record?.ackedAt === undefined ? '' : `${record.ackedAt} `;
  return (commands.length > 0 ? commands : [words]).map((step) => `${STEP_PART}${round}${step}`);
}

/** Like `partsOfStep`. But once the owner has been asked, another step without a command is news only if it lasts. */
export function newsOfStep(
  next: string | undefined,
  record: Pick<GuestState, 'ackedAt' | 'firstFailureAt'> | undefined,
  need: Need | undefined,
  now: number,
): Pick<Alert, 'pendingStep'> & { readonly parts: string[] } {
  const [parts, sent] = [partsOfStep(next, record), sentOf(need)];
  const asked = (sent?.parts ?? []).filter(isStepPart);
  // A stored alert, or the one about a leftover, may have given this step in this outage, without its parts.
  const isOfOutage =
    sent !== undefined && sent.at >= Math.max(record?.firstFailureAt ?? Infinity, record?.ackedAt ?? 0);
  const given = isOfOutage && asked.length === 0 ? partsOfStep(need?.next, record) : [];
  const [part] = parts.filter((each) => !asked.includes(each) && !given.includes(each));
  if (part === undefined) return { parts: given.length === 0 ? parts : [] };
  if (asked.length === 0 || commandsIn(next ?? '').length > 0) return { parts };
  const since = need?.pendingStep?.part === part ? need.pendingStep.since : now;
  return Math.abs(now - since) >= SETTLE_MS ? { parts } : { parts: [], pendingStep: { part, since } };
}
