/**
 * Gives a guest its original vmid back when it returns to its home node, so that everything that refers to the vmid
 * applies again: permissions, pool, firewall, backup and replication jobs (docs/proxmox.md, “Restore over a
 * container”). The retired copy with that vmid is replaced only if it contains no unique data.
 */
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { isSameLocation } from '../../decide/copies/clusters-and-vmids.ts';
import { homeOf } from '../../decide/copies/home.ts';
import { copiesOf } from '../../decide/copies/find-copies.ts';
import { copyName } from '../../decide/copies/names.ts';
import { pass } from '../../decide/gate.ts';
import { haEntryObstacle, whyNotRemovable, type LeftoverInput } from '../../decide/leftovers/cleanup.ts';
import { BlockedError } from '../../util/errors.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { guestsAt } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Gate, Copy, OwnVmid } from '../../model/decision.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import type { ActContext } from '../operation/context.ts';
import type { OperationContext } from '../operation/steps.ts';
import { whyMayHoldUniqueData } from './unique-data.ts';

/**
 * Whether a move to `to` gives the guest its original vmid, with a gate that states the reason. Null if the question
 * does not apply to this move.
 */
export async function decideOwnVmid(
  context: ActContext,
  guest: ProtectedGuest,
  to: Target,
  observation: Observation,
): Promise<{ readonly own: OwnVmid | null; readonly gate: Gate } | null> {
  const { name, cluster, vmid, failover } = guest;
  const copies = copiesOf(guest, observation, context.state.read().containers[name]);
  const home = homeOf(guest, copies, observation);
  const view = observation.clusters[cluster];
  const comesHome = home !== null && home.cluster === to.cluster && home.node === to.node;
  if (!comesHome || failover.identity === 'same-vmid' || view === undefined || view.via === null) return null;
  if (copies.current?.cluster === cluster && copies.current.vmid === vmid) return null;
  const what = guestLabel({ vmid, type: copies.current?.type });
  const refuse = (why: string, flip: string | null = null): { own: null; gate: Gate } => ({
    own: null,
    gate: { gate: 'vmid', ok: true, evidence: `a new vmid instead of ${what}, because ${why}`, flip },
  });
  const entry = haEntryObstacle(view, vmid, 'ignored');
  if (entry !== null) return refuse(entry);
  const [ref] = guestsAt(view, vmid);
  if (ref === undefined)
    return { own: { over: null }, gate: pass('vmid', `returns to ${what}, whose vmid is free`) };
  const over = copies.superseded.find((i) => isSameLocation(i, { ...ref, cluster }));
  if (over === undefined) return refuse(`${what} on ${ref.node} is not an older copy of ${name}`);
  const why =
    over.node === to.node
      ? await whyNotReplaced(context, guest, { copies, observation }, over)
      : `it is not on the target node ${to.node}`;
  return why === null
    ? {
        own: { over },
        gate: pass(
          'vmid',
          `returns to ${what} and replaces the older copy, which has no unique data; permissions, pool and jobs are kept`,
        ),
      }
    : refuse(
        `${copyName(over, cluster)} is kept (${why})`,
        `run \`proxwarden cleanup ${name}\` to delete the older copy (possible seven days after the last move)`,
      );
}

/**
 * Decides from fresh reads, just before the restore, whether to replace a retired copy. False if none of our copies has
 * that vmid, so that Proxmox VE refuses the restore if another guest has it. Throws BlockedError if the copy may now
 * contain unique data.
 */
export async function replacesRetiredCopy(context: OperationContext, { over }: OwnVmid): Promise<boolean> {
  const { op, guest, state } = context;
  const observation = await observeGuestFresh(context, guest, { backups: false, services: false });
  const copies = copiesOf(guest, observation, state.read().containers[guest.name]);
  const old = copies.superseded.find((i) =>
    // An earlier attempt of this operation left a placeholder (placeholder.ts).
    i.operation === op.id && i.phase === 'restored'
      ? i.vmid === guest.vmid
      : over !== null && isSameLocation(i, over) && i.epoch === over.epoch,
  );
  if (old === undefined) return false;
  const why = await whyNotReplaced(context, guest, { copies, observation }, old);
  if (why !== null) throw new BlockedError(`${guest.name}: cannot replace ${copyName(old)}: ${why}`);
  return true;
}

async function whyNotReplaced(
  context: ActContext,
  guest: ProtectedGuest,
  { copies, observation }: Pick<LeftoverInput, 'copies' | 'observation'>,
  old: Copy,
): Promise<string | null> {
  const { inventory, runtime } = context;
  const state = context.state.read();
  const { current } = copies;
  if (current === null) return 'no current copy was found';
  const macs = knownMacs(guest, current, observation, state.containers[guest.name]);
  const now = runtime.clock.now();
  const cleanupInput = { guest, copies, observation, inventory, state, macs, now };
  return whyNotRemovable(cleanupInput, old) ?? (await whyMayHoldUniqueData(context, cleanupInput, old));
}
