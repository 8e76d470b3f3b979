/** Forecasts failovers from the journals, and tells the operator what a queue of them means. */

import { forecast, isLong, timeText, totalText, type Forecast } from '../../decide/times/forecast.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Decision, FailoverAction } from '../../model/decision.ts';
import { INTERNAL } from '../../model/internal.ts';
import { dataOf, type Operation } from '../../model/operation.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import type { ActContext } from './context.ts';
import { estimatorFromJournals } from './journals.ts';

/** More names would bury the total. */
const NAMED_GUESTS = 12;

/** The forecast if these decisions were carried out now. */
export function forecastOf(
  context: Pick<ActContext, 'inventory' | 'runtime' | 'operations'>,
  decisions: readonly Decision[],
): Forecast {
  const { inventory, operations, runtime } = context;
  const input = { inventory, running: operations.running(), now: runtime.clock.now() };
  const waiting = decisions.flatMap(({ action }) => action ?? []);
  return forecast({ ...input, estimator: estimatorFromJournals(context) }, waiting);
}

/** What the journal of a new failover records of the forecast. `others`: the decisions that have not begun. */
export function expectationsOf(
  times: Forecast,
  { container }: FailoverAction,
  others: readonly Decision[],
): Pick<Operation['data'], 'expected' | 'outlook'> {
  const own = times.guests.find((guest) => guest.container === container);
  if (own === undefined) return {};
  const needs = new Map(others.map((other) => [other.container, other.action?.takes?.needs]));
  const behind = times.guests.flatMap(({ container: name, upInMs }) =>
    needs.has(name) ? { container: name, upInMs, needs: needs.get(name) } : [],
  );
  return {
    ...(own.isMeasured ? { expected: { ms: own.upInMs, answers: own.answers } } : {}),
    outlook: { upInMs: own.upInMs, downMs: own.downMs, isLong: isLong(times), behind },
  };
}

/** Reports the times of a long recovery, with the first of its failovers that finds it long. */
export function announceIfLong(
  { operations, reporter, runtime }: ActContext,
  op: Operation,
  times: Forecast,
): void {
  const { action } = op;
  if (action === null || action.mode === 'planned' || !isLong(times)) return;
  const hasAnnounced = (other: Operation): boolean =>
    other.id !== op.id &&
    other.data.outlook?.isLong === true &&
    other.data.verifiedAt === null &&
    other.action !== null &&
    nodeKey(other.action.from) === nodeKey(action.from);
  if (operations.running().some(hasAnnounced)) return;
  const guests = times.guests.map(({ container }) => container);
  const each = guests.map((name) => `${name} in ${timeText(times, name, 'upInMs')}`);
  reporter.report({
    kind: 'note',
    level: 'info',
    container: null,
    text: `Expect ${listed(each, NAMED_GUESTS)}. ${totalText(times)}`,
    [INTERNAL]: {
      about: {
        kind: 'failover-started',
        name: action.sourceAlive ? undefined : action.from.node,
        guests,
        // That is the time of the last guest.
        omitted: times.isMeasured ? [totalText(times)] : undefined,
        recovery: 'failover',
        dueAt: runtime.clock.now() + times.totalMs,
      },
    },
  });
}

/** Names the guests that an interrupted command has not moved. Only its last operation knows them. */
export function reportLeftBehind({ operations, reporter }: ActContext, op: Operation): void {
  const { outlook } = op.data;
  if (op.action?.mode !== 'planned' || outlook === undefined || outlook.behind.length === 0) return;
  const guests = outlook.behind.map(({ container }) => container);
  const hasBegun = ({ kind, container, createdAt }: Operation): boolean =>
    kind === 'failover' && createdAt >= op.createdAt && guests.includes(container);
  if (!operations.recent().operations.some(hasBegun)) {
    const isFailback = dataOf(op, 'failover')?.failback === true;
    const command = isFailback
      ? proxwarden('failback', guests)
      : proxwarden('failover', guests, { planned: true });
    const next = advice`to move ${listed(guests)} too, run ${command}`;
    reporter.report({
      kind: 'note',
      level: 'warn',
      container: null,
      text: `the command was interrupted; ProxWarden completes only the move of ${op.container}`,
      next,
      [INTERNAL]: { about: { kind: isFailback ? 'not-moved-back' : 'not-moved', guests } },
    });
  }
  outlook.behind = [];
  operations.save(op);
}
