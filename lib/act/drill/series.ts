/** Runs several tests, one after the other, so that there is room for the restores that people need. */
import { BlockedError, FailedError, rethrowUnlessExpected, type ProxwardenError } from '../../errors.ts';
import type { DrillResult } from '../../model/drill.ts';
import type { Container } from '../../model/inventory.ts';
import { archiveOf } from '../../model/volid.ts';
import { noteUntested } from '../../state/drilled.ts';
import type { ActContext } from '../operation/context.ts';
import { failoverUnderWay } from '../operation/running.ts';
import { runDrill } from './drill.ts';
import { drillsOf } from '../operation/journals.ts';
import { planDrill, type DrillPlan, type DrillWish } from './plan.ts';

export interface SeriesWish extends DrillWish {
  /** No test begins after this time (epoch ms); null: all tests run. */
  readonly until: number | null;
  /** How long each copy stays for people to look into it. */
  readonly keepMs: number;
}

export interface Series {
  readonly tested: readonly { readonly container: string; readonly result: DrillResult }[];
  readonly problems: readonly { readonly container: string; readonly error: ProxwardenError }[];
  /** Containers that were not tested, since time was short, or a failover has begun. */
  readonly left: readonly string[];
}

/**
 * Tests the containers one after the other. If one can't be tested, the others still are. Throws errors that say nothing about
 * the world, and when the signal aborts.
 */
export async function drillSeries(
  context: ActContext,
  containers: readonly Container[],
  wish: SeriesWish,
): Promise<Series> {
  const { runtime, signal } = context;
  const { clock } = runtime;
  const tested: { container: string; result: DrillResult }[] = [];
  const problems: { container: string; error: ProxwardenError }[] = [];
  for (const [index, one] of containers.entries()) {
    const { name: container } = one;
    if (
      index > 0 &&
      ((wish.until !== null && clock.now() >= wish.until) || failoverUnderWay(context) !== null)
    )
      return { tested, problems, left: containers.slice(index).map(({ name }) => name) };
    try {
      const plan = await planned(context, one, wish);
      tested.push({ container, result: await tryOnTwoNodes(context, one, plan, wish) });
    } catch (error) {
      rethrowUnlessExpected(error, signal);
      problems.push({ container, error });
    }
  }
  return { tested, problems, left: [] };
}

/**
 * If the restore of a test breaks off inside its backup, the test is repeated on another node, or on the same one if no other
 * can take it, since the node itself may be broken. The second result counts.
 */
async function tryOnTwoNodes(
  context: ActContext,
  container: Container,
  plan: DrillPlan,
  wish: SeriesWish,
): Promise<DrillResult> {
  const result = await runDrill(context, plan, wish);
  const { unreadable } =
    drillsOf(context)
      .list()
      .operations.find(({ id }) => id === result.operation)?.data ?? {};
  const marked = context.state.read().damagedBackups[archiveOf(plan.volid)] !== undefined;
  if (result.failure === null || unreadable === undefined || marked) return result;
  let again = plan;
  try {
    if (wish.on === undefined)
      again = await planDrill(context, container, { ...wish, backup: plan.backup.volid, not: plan.copy });
  } catch (error) {
    rethrowUnlessExpected(error, context.signal);
  }
  const text = `${again.copy.node} tries the same backup ${again === plan ? 'once more' : `now: ${plan.copy.node} may have read it wrongly`}`;
  context.teller.tell({ kind: 'note', level: 'warn', container: container.name, text });
  return runDrill(context, again, wish);
}

/** If a container can't be tested, the reason is noted, so that it is not tried again and again. */
async function planned(context: ActContext, container: Container, wish: DrillWish): Promise<DrillPlan> {
  const { runtime, state, signal } = context;
  try {
    return await planDrill(context, container, wish);
  } catch (error) {
    if ((error instanceof BlockedError || error instanceof FailedError) && signal?.aborted !== true)
      noteUntested(state.dir, runtime.clock, container.name, error.message);
    throw error;
  }
}
