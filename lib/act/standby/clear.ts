/** Removes the remains of a refresh of a standby that was cut off, unless the new standby was whole by then. */
import { ctOrVm } from '../../model/guest-kind.ts';
import { PveError, rethrowUnlessStepFailed } from '../../errors.ts';
import type { Operation } from '../../model/operation.ts';
import { changeStandbys } from '../../state/standbys.ts';
import { readCopy } from '../copy/copy.ts';
import { isBare } from '../../decide/copies/half-restored.ts';
import { isCutShort } from '../copy/cut-short.ts';
import { removeRemains } from '../copy/remove.ts';
import { clearCutOff, type Seen } from '../copy/cut-off.ts';
import { clearOrLater, discardHalfMade } from '../copy/half-made.ts';
import { failoverUnderWay } from '../operation/running.ts';
import { standbysOf } from '../operation/journals.ts';
import type { ActContext } from '../operation/context.ts';
import { endByHand } from '../operation/interrupted.ts';
import { NoQuorum, quorateApi, runStep, type OperationContext, type Step } from '../operation/steps.ts';
import { removal } from './remove.ts';

type Old = NonNullable<Operation['data']['old']>[number];

/** The step after which the new standby counts, and the old one may go. */
export const WHOLE = 'read back';

export function isWhole({ steps }: Operation): boolean {
  return steps.some(({ name, status }) => name === WHOLE && status === 'done');
}

/** Deletes the new standby, unless it is whole: then the older ones are deleted. Returns and throws as `clearOrLater`. */
export async function clearStandby(context: OperationContext): Promise<string | null> {
  const { op } = context;
  const { target, vmid, old = [] } = op.data;
  if (isWhole(op) || target === null) return removeOld(context, old);
  if (vmid === null) return null;
  const copy = { ...target, vmid, type: op.data.type, epoch: 0 };
  const { name, run } = removal({ ...copy, operation: op.id });
  const removeOrSay: Step['run'] = async (c, record) => {
    const api = await quorateApi(c, target.cluster);
    const there = await readCopy(c, api, copy);
    if (there !== null && isBare(there))
      return (await isCutShort(c, copy, there))
        ? removeRemains(c, record, copy, { endsWithNode: true })
        : `${ctOrVm(copy)} on ${there.node} is not of this restore, and stays`;
    const isHalf = there?.lock === 'create' && there.standby === undefined;
    return isHalf ? discardHalfMade(c, api, { ...copy, node: there.node }) : run(c, record);
  };
  return clearOrLater(context, { what: ctOrVm(copy), by: 'restore', todo: 'delete' }, [
    { name, run: removeOrSay },
  ]);
}

async function removeOld(context: OperationContext, old: readonly Old[]): Promise<string | null> {
  try {
    for (const one of old) await runStep(context, removal(one));
    return null;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    if (!(error instanceof PveError || error instanceof NoQuorum)) throw error;
    // Another standby may have its place by then, which the next refresh finds.
    return null;
  }
}

/** Clears up after refreshes that were cut off. */
export async function clearStandbys(context: ActContext, seen?: Seen): Promise<void> {
  if (failoverUnderWay(context) !== null) return;
  const clear = async (own: OperationContext): Promise<string | null> => {
    const left = await clearStandby(own);
    if (left !== null) return left;
    const rest = own.op.data.remains ?? own.op.steps.at(-1)?.note ?? '';
    endByHand(own, 'cancelled', `its refresh was cut off${rest === '' ? '' : `: ${rest}`}`);
    // Makes the container due for another refresh.
    changeStandbys(context.state.dir, context.runtime.clock, ({ containers }) => ({
      containers: Object.fromEntries(
        Object.entries(containers).filter(([name]) => name !== own.op.container),
      ),
    }));
    return null;
  };
  await clearCutOff(context, standbysOf(context), clear, seen);
}
