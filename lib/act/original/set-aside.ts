/** Moves the config of an old copy whose disks are lost out of the cluster's guests (decide/leftovers/lost-disks.ts). */

import { asidePaths, type ConfigPlace } from '../../decide/leftovers/lost-disks.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { endOperation } from '../../model/phase.ts';
import type { ShellCommand } from '../../model/runtime.ts';
import type { ActContext } from '../operation/context.ts';
import { createOperation } from '../operation/create.ts';
import { runShellCommand, shellNodes, shellOf } from '../operation/shell.ts';
import { quorateApi, runStep } from '../operation/steps.ts';

export const SET_ASIDE_STEP = 'set config aside';

/** Sets the config aside in a separate operation, which excludes others on that guest. */
export async function giveUpCopy(
  context: ActContext,
  guest: ProtectedGuest,
  place: ConfigPlace,
): Promise<void> {
  const reason = `give up ${guestLabel(place)} on ${place.node}`;
  const op = createOperation(context, guest, { kind: 'reconcile', reason, action: null });
  let status: 'done' | 'failed' = 'failed';
  try {
    await runStep({ ...context, op, guest }, { name: SET_ASIDE_STEP, run: (c) => setConfigAside(c, place) });
    status = 'done';
  } finally {
    endOperation(op, status, context.runtime.clock.now());
    context.operations.save(op);
  }
}

/** One atomic rename. The caller has just seen that the copy is unused. Returns a message. Throws PveError. */
export async function setConfigAside(context: ActContext, place: ConfigPlace): Promise<string> {
  const api = await quorateApi(context, place.cluster);
  const { from, to } = asidePaths(place, context.runtime.clock.now());
  const [shell, nodes] = [shellOf(context, place.cluster), await shellNodes(context, api, place)];
  const run = (order: ShellCommand): Promise<string> =>
    runShellCommand(context, api, {
      shell,
      nodes,
      order,
      what: `move of the config of ${guestLabel(place)}`,
    });
  const [sha1 = ''] = (await run({ kind: 'read-config', path: from })).split(' ');
  await run({ kind: 'move-config', from, to, sha1 });
  return `the config of ${guestLabel(place)} is now /etc/pve/${to}`;
}
