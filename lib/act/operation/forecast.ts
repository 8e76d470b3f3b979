/** Forecasts failovers from the journals, and records in each journal which guests wait behind it. */

import { forecast, type Forecast } from '../../decide/times/forecast.ts';
import type { Decision, FailoverAction } from '../../model/decision.ts';
import type { Operation } from '../../model/operation.ts';
import type { ActContext } from './context.ts';
import { estimatorFromJournals } from './journals.ts';

type ForecastContext = Pick<ActContext, 'inventory' | 'state' | 'runtime' | 'operations'>;

/** The forecast if these decisions were carried out now. */
export function forecastOf(context: ForecastContext, decisions: readonly Decision[]): Forecast {
  return forecastActions(
    context,
    decisions.flatMap(({ action }) => action ?? []),
  );
}

function forecastActions(context: ForecastContext, waiting: readonly FailoverAction[]): Forecast {
  const { inventory, operations, runtime } = context;
  const input = { inventory, running: operations.running(), now: runtime.clock.now() };
  return forecast({ ...input, estimator: estimatorFromJournals(context) }, waiting);
}

/** What the journal of a new failover records about its duration and its queue. */
export function expectationsOf(
  context: ForecastContext,
  action: FailoverAction,
  others: readonly Decision[],
): Pick<Operation['data'], 'expected' | 'plannedDownMs' | 'behind'> {
  const own = forecastActions(context, [action]).guests.find(
    ({ container }) => container === action.container,
  );
  const behind = others.flatMap(({ container, action: other }) =>
    other === null ? [] : { container, node: other.target.node, bytes: other.takes?.bytes },
  );
  return {
    ...(own?.isMeasured === true ? { expected: { ms: own.upInMs, answers: own.answers } } : {}),
    ...(own !== undefined && action.sourceAlive ? { plannedDownMs: own.downMs } : {}),
    ...(behind.length === 0 ? {} : { behind }),
  };
}
