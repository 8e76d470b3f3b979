/** Draws operations on a terminal with Listr2: simultaneous ones in one list, with the steps of each below it. */

import { SLOT_WAIT_STEP } from '../../act/operation/restore-slot.ts';
import type { Event, Reporter } from '../../model/events.ts';
import { INTERNAL } from '../../model/internal.ts';
import { stepWaitText } from '../../util/waits.ts';
import { isRoutine } from './brief-steps.ts';
import { bar, formatEvent, operationTitle } from './format.ts';
import { createOperationView, type OperationView, type TerminalInfo } from './operation-view.ts';
import { after, openTaskList, type TaskList } from './task-list.ts';

const HINT_EVERY_MS = 500;

/**
 * A reporter that draws operations while any is running. Other messages are held until the list ends, because redrawing
 * would overwrite them.
 */
export function stepsReporter({
  line,
  now,
  brief,
  ...terminal
}: {
  readonly line: (event: Event, at: number) => void;
  readonly now: () => number;
  readonly brief: boolean;
} & TerminalInfo): Reporter {
  const drawings = new Map<string, OperationView>();
  const held: (() => void)[] = [];
  /** The guests whose latest note says that they are queued, until their operation starts. */
  const queued = new Set<string | null>();
  /** When the current step of each operation began. */
  const stepBegunAt = new Map<string, number>();
  const failovers = new Set<string>();
  let screen: TaskList | null = null;
  let drawn: Promise<void> = Promise.resolve();
  let hints: NodeJS.Timeout | undefined;

  /** Shows what an operation is waiting for, but only if it runs alone: otherwise the wait cannot be attributed. */
  function hint(): void {
    const text = drawings.size === 1 ? stepWaitText() : null;
    for (const drawing of drawings.values()) drawing.hint(text ?? '');
  }

  function open(event: Extract<Event, { kind: 'operation-started' | 'operation-resumed' }>): void {
    queued.delete(event.container);
    if (event.kind === 'operation-started' && event.of === 'failover') failovers.add(event.operation);
    const title =
      event.kind === 'operation-started'
        ? operationTitle(event, brief)
        : (formatEvent(event, brief) ?? event.operation);
    const drawing = createOperationView(title, event.steps, { ...terminal, brief });
    if (screen === null) {
      screen = openTaskList(terminal, drawn);
      drawn = screen.drawn;
      hints = setInterval(hint, HINT_EVERY_MS).unref();
    }
    // The list is never full in practice. A further operation would be printed as lines after the others end.
    if (!screen.take(drawing)) return hold(event);
    if (event.kind === 'operation-resumed')
      for (const step of event.steps.slice(0, event.steps.indexOf(event.after) + 1))
        drawing.finish(step, { kind: brief ? 'skipped' : 'done', note: 'done earlier' });
    drawings.set(event.operation, drawing);
  }

  function end(operation: string, rest: 'skipped' | 'cut'): void {
    drawings.get(operation)?.end(rest);
    drawings.delete(operation);
    if (drawings.size > 0 || screen === null) return;
    clearInterval(hints);
    screen.close();
    screen = null;
    drawn = after(drawn, () => {
      for (const show of held.splice(0)) show();
    });
  }

  /** Waiting for a slot is not drawn as a separate step, but as part of the next one. */
  function waitsForSlot(event: Extract<Event, { readonly step: string }>): void {
    const drawing = drawings.get(event.operation);
    const next = drawing?.next();
    if (drawing === undefined || next === undefined) return;
    drawing.begin(next);
    if (event.kind === 'step-failed') drawing.finish(next, { kind: 'failed', note: event.note });
    else drawing.show(next, event.kind === 'step-done' ? '' : '(queued)');
  }

  /** The finished steps of one failover stay on the screen. Those of several would not fit. */
  function isOnlyFailover(operation: string): boolean {
    return failovers.has(operation) && failovers.size === 1 && queued.size === 0;
  }

  function finish(event: Extract<Event, { kind: 'step-done' }>): void {
    const { operation, step, note } = event;
    const isHidden = event.skipped === true || (brief && isRoutine(event));
    const begunAt = stepBegunAt.get(operation);
    stepBegunAt.delete(operation);
    const tookMs = begunAt === undefined ? undefined : now() - begunAt;
    const isNotable = event[INTERNAL]?.isNotable === true;
    drawings.get(operation)?.finish(step, { kind: isHidden ? 'skipped' : 'done', note, tookMs, isNotable });
  }

  function report(event: Event): void {
    if ('step' in event && event.step === SLOT_WAIT_STEP) return waitsForSlot(event);
    switch (event.kind) {
      case 'operation-started':
      case 'operation-resumed':
        return open(event);
      case 'step-started':
        stepBegunAt.set(event.operation, now());
        drawings.get(event.operation)?.begin(event.step);
        return;
      case 'step-progress':
        drawings.get(event.operation)?.show(event.step, `${bar(event.percent)}${event.text}`);
        return;
      case 'step-done':
        return finish(event);
      case 'step-failed':
        drawings.get(event.operation)?.finish(event.step, { kind: 'failed', note: event.note });
        return;
      case 'operation-ended':
        hold(event);
        if (brief && event.status === 'done' && !isOnlyFailover(event.operation))
          drawings.get(event.operation)?.collapse();
        end(event.operation, 'skipped');
        return;
      case 'answers':
        return;
      case 'note':
      case 'counted':
      case 'verdict':
      case 'availability':
      case 'decision':
      case 'reconciled':
      case 'brake':
        hold(event);
    }
  }

  function hold(event: Event): void {
    const at = now();
    const expires = event.kind === 'note' && event[INTERNAL]?.untilStarted === true;
    if (expires) queued.add(event.container);
    const show = (): void => {
      if (!expires || queued.has(event.container)) line(event, at);
    };
    if (drawings.size > 0) held.push(show);
    // Messages keep their order: earlier ones may not be on the screen yet.
    else drawn = after(drawn, show);
  }

  return {
    report,
    async end() {
      // An operation that has not ended by now was interrupted.
      for (const operation of drawings.keys()) end(operation, 'cut');
      await drawn;
    },
  };
}
