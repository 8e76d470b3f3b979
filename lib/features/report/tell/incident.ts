/** The top of a report: what is down, since when, and what to do. Pure. */

import { INTERNAL } from '../../../model/internal.ts';
import {
  groupHeadline,
  groupMessages,
  nextSteps,
  reasonsOf,
  type GuestMessage,
} from '../../../tell/progress/group-messages.ts';
import { textOf } from '../../../util/advice.ts';
import { listed } from '../../../util/text.ts';
import { formatMoment, formatSpan } from '../../../util/units.ts';
import type { Report, ReportGuest } from './model.ts';

export interface Incident {
  readonly title: string;
  readonly isOutage: boolean;
  /** What the operator should do. */
  readonly steps: readonly string[];
  readonly reasons: readonly string[];
}

export function isDown({ verdict, maintenance }: ReportGuest): boolean {
  return verdict === 'unhealthy' && maintenance === null;
}

/** The current outage, followed by whatever else requires action. */
export function incidentsOf({ containers, operations, at, [INTERNAL]: { actions } }: Report): Incident[] {
  const down = containers.filter(isDown);
  const names = new Set(down.map(({ container }) => container));
  const others = groupMessages(actions.filter(({ container }) => !names.has(container ?? ''))).map(
    (group) => ({
      title: `${groupHeadline(group)} (since ${formatMoment(Math.min(...group.all.map(({ since }) => since)), at)})`,
      isOutage: false,
      steps: nextSteps(group.all).map((step) => textOf(step)),
      reasons: reasonsOf(group),
    }),
  );
  if (down.length === 0) return others;
  const all = down.flatMap(({ container, detail }): GuestMessage[] => {
    const alerts = actions.filter((action) => action.container === container);
    const next = operations.some((op) => op.container === container && op.status === 'running')
      ? 'wait for the running operation; to follow it, run `proxwarden status --watch`'
      : 'to see what ProxWarden will do, run `proxwarden decide`';
    return alerts.length > 0 ? alerts : [{ container, title: '', text: detail, next }];
  });
  const title = `${listed([...names])} ${names.size === 1 ? 'is' : 'are'} down${sinceText(down, at)}`;
  return [
    { title, isOutage: true, steps: nextSteps(all).map((step) => textOf(step)), reasons: reasonsOf({ all }) },
    ...others,
  ];
}

/** Empty if only the report's own poll has seen the failure. */
export function sinceText(down: readonly ReportGuest[], now: number): string {
  const times = down.flatMap(({ downSince }) => downSince ?? []);
  if (times.length === 0) return '';
  const since = Math.min(...times);
  const isCommon = formatMoment(since, now) === formatMoment(Math.max(...times), now);
  return `, ${isCommon ? '' : 'the first '}since ${formatMoment(since, now)} (${formatSpan(now - since)})`;
}
