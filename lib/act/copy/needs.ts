/**
 * Starts a container after those that it needs (`needs:` in the inventory). A waiting container holds nobody up: unless the
 * others are being brought back, the run ends after a minute, and the next ones ask again.
 */
import { NotYet } from '../../errors.ts';
import { neededBy } from '../../decide/needs.ts';
import { probesPass } from '../../decide/health/verdict.ts';
import type { StepRecord } from '../../model/operation.ts';
import { listed } from '../../text.ts';
import { formatDuration } from '../../units.ts';
import { waitingFor } from '../../waits.ts';
import { probeOnce } from './verify.ts';
import { isAlive } from '../operation/restore-slot.ts';
import { runStep, type OperationContext } from '../operation/steps.ts';

/** The name of the step, which is in the journal only if the container has to wait. */
export const NEEDS = 'wait for needs';
const ASK_EVERY_MS = 2_000;
const LEAVE_AFTER_MS = 60_000;
/** After this time the container is started all the same: late is better than never. */
const WAIT_MAX_MS = 30 * 60_000;

/** Waits until everything that the container needs answers. Returns when that wait was over (epoch ms); 0: there was none. */
export async function waitForNeeds(context: OperationContext): Promise<number> {
  const { op } = context;
  const waited = (): StepRecord | undefined => op.steps.find(({ name }) => name === NEEDS);
  // A container that ProxWarden has stopped for a move ran without the others, too.
  const isStart = (op.kind === 'failover' && !op.data.weStopped) || op.kind === 'start';
  if (isStart && (waited() !== undefined || (await missing(context)).length > 0))
    await runStep(context, { name: NEEDS, run: wait });
  return waited()?.endedAt ?? 0;
}

async function wait(context: OperationContext, { startedAt }: StepRecord): Promise<string> {
  const { op, runtime, signal, teller } = context;
  const { clock } = runtime;
  for (;;) {
    const names = await missing(context);
    const waitedMs = clock.now() - startedAt;
    if (names.length === 0)
      return `what ${op.container} needs has answered after ${formatDuration(waitedMs)}`;
    const why = `${listed(names)} ${names.length === 1 ? 'does' : 'do'} not answer, and ${op.container} needs ${names.length === 1 ? 'it' : 'them'}`;
    if (waitedMs >= WAIT_MAX_MS) {
      const text = `${why}: after ${formatDuration(waitedMs)} it is started all the same`;
      teller.tell({ kind: 'note', level: 'warn', container: op.container, text });
      return text;
    }
    if (waitedMs >= LEAVE_AFTER_MS && !isBroughtBack(context, names))
      throw new NotYet(`${op.container}: its start has waited for ${formatDuration(waitedMs)}: ${why}`, {
        hint: `see to ${listed(names)}; each run of \`proxwarden check-and-failover\` asks again, and after ${formatDuration(WAIT_MAX_MS)} it is started all the same`,
      });
    await waitingFor(`${listed(names)} to answer`, clock.sleep(ASK_EVERY_MS, signal));
  }
}

/** Whether an operation, here or in another process, is bringing one of them back. That ends. */
function isBroughtBack({ operations, runtime }: OperationContext, names: readonly string[]): boolean {
  const now = runtime.clock.now();
  return operations.running().some((one) => names.includes(one.container) && isAlive(one, now));
}

/** The needed containers that don't answer now. Those that somebody has stopped are not waited for. */
async function missing(context: OperationContext): Promise<string[]> {
  const { container, inventory, state } = context;
  const records = state.read().containers;
  const asked = neededBy(container, inventory.containers).filter(
    ({ name }) => (records[name]?.stoppedByHand ?? null) === null,
  );
  const answers = await Promise.all(
    asked.map(async (other) => probesPass(other, await probeOnce({ ...context, container: other }))),
  );
  return asked.flatMap(({ name }, index) => (answers[index] === true ? [] : [name]));
}
