/**
 * Takes a standby that has become the live guest out of the test pool, where the token may change network cards and run
 * programs.
 *
 * `init` does not give the token Pool.Allocate for this: the same privilege would let it put any other guest into that
 * pool.
 */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { heldAt } from '../../model/cluster/privileges.ts';
import { DRILL_POOL, leavePoolStep } from '../../model/cluster/roles.ts';
import type { AttemptCopy } from '../../model/copies/attempt-copy.ts';
import { warning, type StepNote } from '../../model/step-note.ts';
import { toRun } from '../../model/steps/steps.ts';
import { advice } from '../../util/advice.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { runShellCommand } from '../operation/shell.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

/** Uses the root shell, or a token that happens to have the privilege. Otherwise it returns a warning. Idempotent. */
export async function leaveTestPool(context: OperationContext, copy: AttemptCopy): Promise<StepNote> {
  const { inventory, signal } = context;
  const { cluster, node, vmid } = copy;
  const api = await quorateApi(context, cluster);
  const shell = inventory.clusters[cluster]?.shell ?? null;
  const left = `${guestLabel(copy)} was removed from the pool ${DRILL_POOL}`;
  const stays = `${guestLabel(copy)} is still in the test pool, where the token has extra privileges`;
  const next = advice`${toRun(leavePoolStep(vmid))} on a node`;
  try {
    if (shell !== null) {
      const what = `removal of ${guestLabel(copy)} from the pool ${DRILL_POOL}`;
      await runShellCommand(context, api, {
        shell,
        nodes: [node],
        what,
        order: { kind: 'leave-pool', vmid },
      });
      return left;
    }
    if (heldAt(await api.inspect.privileges({ signal }), `/pool/${DRILL_POOL}`).has('Pool.Allocate')) {
      await api.accounts.leavePool(DRILL_POOL, vmid, { signal });
      return left;
    }
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    if (error.message.includes('is not a pool member')) return left;
    return warning(`${stays} (${messageOf(error)})`, next);
  }
  return warning(stays, next);
}
