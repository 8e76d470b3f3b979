/** Builds the notices for the start and the end of an operation. Pure. */

import { repairSteps } from '../../../act/failover/vmid-advice.ts';
import { arrivalOf, resultingCopy } from '../../../act/operation/end.ts';
import { failoverCost } from '../../../decide/times/cost.ts';
import { startedText } from '../../../decide/times/estimates.ts';
import type { About } from '../../../model/about.ts';
import type { Arrival, Event } from '../../../model/events.ts';
import { INTERNAL } from '../../../model/internal.ts';
import type { Operation } from '../../../model/operation.ts';
import { endingOf, type Ending } from '../../../model/step-names.ts';
import { joinAdvice } from '../../../util/advice.ts';
import { stepOf } from '../facts/items.ts';
import { createNotice, UP_DELAY_MS, type Notice, type Urgency } from '../facts/notices.ts';

/** Rebuilds an operation's notices from its journal. An uninterrupted run has already sent them. */
export function noticesOfOperation(op: Operation): Notice[] {
  const base = { operation: op.id, of: op.kind, container: op.container, since: op.data.detectedAt };
  const begin =
    op.kind === 'failover' && op.action?.mode === 'automatic'
      ? [startedNotice({ ...base, text: startedText(op) }, op.createdAt)]
      : [];
  const text =
    op.steps.findLast(({ note, result }) => note !== '' && result !== 'skipped')?.note ?? op.reason;
  const copy = resultingCopy(op);
  const repairs = op.action === null || copy === null ? [] : repairSteps(op.action, copy);
  const end =
    op.status === 'running'
      ? null
      : endedNotice(
          {
            ...base,
            ...failoverCost(op),
            ...arrivalOf(op),
            backupAt: op.data.backupAt,
            status: op.status,
            [INTERNAL]: { ...endingOf(op), followUp: joinAdvice(repairs, '; ') || undefined },
            text,
          },
          op.endedAt ?? op.createdAt,
        );
  return end === null ? begin : [...begin, end];
}

type Ended = Omit<Extract<Event, { kind: 'operation-ended' }>, 'kind'>;

export function startedNotice(
  event: Pick<Ended, 'operation' | 'container' | 'since' | 'text'>,
  at: number,
): Notice {
  const about = { kind: 'failover-started', downSince: event.since ?? undefined } as const;
  return {
    ...createNotice(at, 'failover', 'warning', event.container, about, event.text),
    key: `${event.operation} started`,
    claims: [{ condition: 'failover-started', subject: event.container, state: 'event' }],
  };
}

/** The guest is up, although its failover has not ended. */
export function answersNotice(event: Extract<Event, { kind: 'answers' }>, at: number): Notice {
  const { operation, container } = event;
  return {
    ...createNotice(at, 'failover', 'info', container, aboutArrival(event), ''),
    ...resultText(event),
    key: `${operation} answers`,
    claims: [
      {
        condition: 'guest-down',
        subject: container,
        state: event[INTERNAL]?.isUnverified === true ? 'unknown' : 'resolved',
      },
    ],
  };
}

function urgencyOfEnd({ status, [INTERNAL]: ending }: Ended): Urgency {
  if (status === 'failed' || status === 'error') return 'urgent';
  return status === 'cancelled' || (ending?.warnings?.length ?? 0) > 0 ? 'warning' : 'info';
}

const REPEAT_MOVE = 'repeat your command once the cause is gone';

export function endedNotice(event: Ended, at: number): Notice | null {
  const { operation, of, container, status, text, next } = event;
  if (of !== 'failover' && of !== 'restart' && of !== 'start') return null;
  const { upForMs } = event[INTERNAL] ?? {};
  const topic = of === 'failover' ? 'failover' : 'restart';
  return {
    ...createNotice(at, topic, urgencyOfEnd(event), container, aboutEnd(event), ''),
    ...(status === 'done' ? resultText(event) : { text, ...setbackOf(event) }),
    key: `${operation} ended`,
    claims: [{ condition: `${topic}-${status}`, subject: container, state: 'event' }],
    // The guest was checked before the backup of its copy, during which its node may have failed.
    ...(status === 'done' && upForMs !== undefined && upForMs >= UP_DELAY_MS ? { seenAt: at - upForMs } : {}),
    ...(status === 'cancelled' && event[INTERNAL]?.isPlanned === true ? { next: REPEAT_MOVE } : {}),
    ...(next === undefined ? {} : { next }),
  };
}

/** What an operation that has not ended its outage means for the incident. */
function setbackOf({ of, status, next, [INTERNAL]: ending }: Ended): Pick<Notice, 'step' | 'isAnswer'> {
  // After an automatic attempt that did not succeed, the next poll retries or has an alert.
  const isRetried = ending?.isAutomatic === true && (ending.statusLabel ?? status) !== status;
  const asksNothing = status === 'cancelled' && (next === undefined || isRetried);
  return {
    ...(asksNothing ? {} : { step: stepOf(next, of) }),
    ...(ending?.isAutomatic === true ? {} : { isAnswer: true }),
  };
}

function aboutEnd(event: Ended): About {
  const { of, status, failback, [INTERNAL]: ending } = event;
  const name = failback === true ? 'failback' : ending?.isPlanned === true ? 'move' : of;
  const hasFailed = (ending?.statusLabel ?? status) !== status;
  if (status === 'cancelled')
    return {
      kind: hasFailed && of !== 'failover' ? 'no-help' : 'cancelled',
      ...(hasFailed && of === 'failover' ? { obstacle: 'failure' } : {}),
      name,
      downSince: event.since ?? undefined,
      recovery: ending?.isAutomatic === true && event.next === undefined ? 'wait' : undefined,
    };
  if (status !== 'done') return { kind: 'failed', name };
  if (of === 'failover') return aboutArrival(event);
  return { kind: of === 'start' && ending?.wasDown === false ? 'started' : recoveryKind(ending) };
}

function recoveryKind(ending: Pick<Ending, 'isUnverified'> | undefined): 'unverified' | 'up-again' {
  return ending?.isUnverified === true ? 'unverified' : 'up-again';
}

type Result = Pick<
  Ended,
  'text' | 'failback' | 'node' | 'isStopped' | 'outageMs' | 'uncountedMs' | 'lostMs' | 'backupAt'
> & {
  readonly [INTERNAL]?: Pick<
    Ending,
    'isPlanned' | 'failedNode' | 'isUnverified' | 'followUp' | 'warningSteps'
  > &
    Arrival;
};

function aboutArrival({
  failback,
  isStopped,
  node,
  outageMs,
  uncountedMs,
  lostMs,
  backupAt,
  [INTERNAL]: ending,
}: Result): About {
  const hasMoved = isStopped === true || ending?.isPlanned === true;
  return {
    kind: failback === true ? 'failed-back' : hasMoved ? 'moved' : recoveryKind(ending),
    name: ending?.failedNode,
    to: node,
    downMs: outageMs == null ? undefined : outageMs + (uncountedMs ?? 0),
    ...(uncountedMs === undefined ? {} : { isUpTo: true }),
    lostMs: lostMs ?? undefined,
    backupAt: backupAt ?? undefined,
    copy: ending?.copy,
    archive: ending?.archive,
  };
}

function resultText(result: Result): Pick<Notice, 'text' | 'next'> {
  const { followUp, warningSteps = [], notes = [result.text] } = result[INTERNAL] ?? {};
  const steps = [...warningSteps, ...(followUp === undefined ? [] : [followUp])];
  const text = notes.join('; ');
  return steps.length === 0 ? { text } : { text, next: joinAdvice(steps, '; ') };
}
